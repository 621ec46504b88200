apiVersion: v2
name: xmpp-operator
description: Operator of resilient XMPP clusters for Call Bridges
type: application
version: 0.4.0
appVersion: 0.4.0
kubeVersion: ">=1.30.0-0"
keywords: [xmpp, raft, operator]
