apiVersion: v2
name: xmpp-operator
description: Operator for highly available XMPP clusters for chat, Jitsi Meet and Call Bridges
type: application
version: 0.9.0
appVersion: 0.9.0
kubeVersion: ">=1.30.0-0"
keywords: [xmpp, raft, operator]
