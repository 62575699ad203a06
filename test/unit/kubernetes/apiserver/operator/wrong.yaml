apiVersion: backup.example.com/v1
kind: Backup
metadata: { name: wrong }
spec:
  volume: Data
  copies: "2"
  keep: 0s
  labels: { a: 1 }
  targets: [{ name: a, url: nowhere }, { name: a }]
