replicaCount: 1
auth: {rbac: {rootPassword: secret}}
