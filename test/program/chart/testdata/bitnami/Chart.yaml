apiVersion: v2
name: etcd
version: 1.0.0
description: A stand-in with the names, directories and user of Bitnami's chart, but none of its scripts.
