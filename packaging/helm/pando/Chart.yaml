apiVersion: v2
name: pando
description: A cluster for etcd's v2 and v3 APIs whose members repair themselves
type: application
version: 1.16.0
appVersion: 1.16.0
kubeVersion: ">=1.23.0-0"
