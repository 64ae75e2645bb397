apiVersion: v2
name: otterkeeper
description: A coordination service with ZooKeeper's data model and protocol
type: application
version: 0.3.0
appVersion: 0.3.0
keywords: [zookeeper, raft, coordination]
