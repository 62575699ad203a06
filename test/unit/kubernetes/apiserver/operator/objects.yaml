apiVersion: backup.example.com/v1
kind: Store
metadata: { name: cold }
spec: { url: "s3://cold" }
---
apiVersion: backup.example.com/v1
kind: Backup
metadata: { name: data }
spec:
  volume: data
  port: https
  options: { compress: { level: 9 } }
  targets: [{ name: cold, url: "https://cold.example.com/x" }]
