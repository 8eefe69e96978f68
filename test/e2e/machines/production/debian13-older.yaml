# Debian 13's apt refuses the signatures of Kubernetes 1.33's packages, but accepts those of the test's own.
extends: debian13-containerd2
name: debian13-older
kubernetes: {min: "1.33"}
