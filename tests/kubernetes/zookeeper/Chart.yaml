apiVersion: v2
name: zookeeper
description: Real ZooKeeper, with the object names, selectors, claims and paths of Bitnami's chart
version: 1.0.0
