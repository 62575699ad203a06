name: Set up
description: Installs Node, the npm packages, and the system programs that the tests need on Ubuntu 24.04.

inputs:
  upstream:
    description: Also install etcd and the programs of Kubernetes 1.34 from conda-forge.
    default: "false"

runs:
  using: composite
  steps:
    - uses: actions/setup-node@v4
      with:
        node-version: 26
        cache: npm
    - shell: bash
      run: |
        # Ubuntu 24.04 forbids the unprivileged user namespaces that --runtime runc needs.
        sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
        # Some long tests switch to another user, who must be able to read the checkout.
        chmod o+x "$HOME"
        sudo apt-get update
        sudo apt-get install -y --no-install-recommends uidmap zstd iproute2 nftables slirp4netns prometheus zsh fish
        npm ci --ignore-scripts
    - if: inputs.upstream == 'true'
      uses: mamba-org/setup-micromamba@v2
      with:
        environment-name: upstream
        create-args: -c conda-forge kubernetes-server=1.34.3 kubernetes-node=1.34.3 kubernetes-client=1.34.3 etcd
    - if: inputs.upstream == 'true'
      shell: bash
      run: echo "$MAMBA_ROOT_PREFIX/envs/upstream/bin" >> "$GITHUB_PATH"
