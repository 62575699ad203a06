// The example manifests that the editor offers.

export const examples: readonly { readonly title: string; readonly text: string }[] = [
  {
    title: 'Deployment',
    text: `apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
spec:
  replicas: 6
  selector:
    matchLabels: { app: web }
  template:
    metadata:
      labels: { app: web }
    spec:
      containers:
        - name: web
          image: nginx
`
  },
  {
    title: 'Service',
    text: `apiVersion: v1
kind: Service
metadata:
  name: web
spec:
  selector: { app: web }
  ports:
    - port: 80
`
  },
  {
    title: 'Unschedulable pod',
    text: `apiVersion: v1
kind: Pod
metadata:
  name: giant
spec:
  containers:
    - name: giant
      image: nginx
      resources:
        requests: { memory: 100Ti }
`
  }
]
