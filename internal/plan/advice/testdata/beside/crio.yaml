extends: debian12-crio
name: crio
description: Debian 12 with CRI-O
