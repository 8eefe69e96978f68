{extends: ubuntu2404-containerd, name: next, description: one minor version ahead, kubernetes: {max: "1.38"}}
