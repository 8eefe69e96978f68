containers:
  - args: ["image: none"]
    image: example.com/flannel:v1
initContainers:
  - image: "10.0.0.1:5000/plugin:v2"
