apiVersion: v2
name: otterkeeper
description: A coordination service with ZooKeeper's data model and protocol
type: application
version: 0.1.6
appVersion: 0.1.6
keywords: [zookeeper, raft, coordination]
