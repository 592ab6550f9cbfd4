#!/bin/bash
# usage: node.sh PANDO
# Runs a Kubernetes of one node in the tests' sandbox, which ends its processes. PANDO is the API
# server's store. Each program has its log in the working directory.
set -euo pipefail
: "${PANDO_TEST_SANDBOX:?this script changes the network and the mounts}"
dir=$PWD address=10.244.0.1
start() { "$@" >"${1##*/}.log" 2>&1 & }
await() { until "$@" >await.log 2>&1; do sleep 1; done; }

ip link add cni0 address 02:00:00:00:00:01 type bridge
ip address add $address/24 dev cni0
ip link set cni0 up
ip route add default dev cni0
mkdir -p /etc/cni/net.d
cat >/etc/cni/net.d/pods.conflist <<END
{"cniVersion": "1.0.0", "name": "pods", "plugins": [{"type": "bridge", "bridge": "cni0",
  "ipam": {"type": "host-local", "subnet": "10.244.0.0/24", "routes": [{"dst": "0.0.0.0/0"}]}}]}
END

cat >containerd.toml <<END
version = 2
root = "$dir/containerd"
disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.snapshotter.v1.aufs"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/pause:test"
restrict_oom_score_adj = true
disable_apparmor = true
cni.bin_dir = "/usr/lib/cni"
END
start containerd --config containerd.toml

token=$(openssl rand -hex 16)
echo "$token,admin,admin,system:masters" >tokens.csv
openssl genrsa -out accounts.key 2048
cat >"$KUBECONFIG" <<END
apiVersion: v1
kind: Config
clusters: [{name: test, cluster: {server: "https://$address:6443", certificate-authority: $dir/apiserver.crt}}]
users: [{name: test, user: {token: "$token"}}]
contexts: [{name: test, context: {cluster: test, user: test}}]
current-context: test
END
start "$1" --data-dir store
start kube-apiserver --etcd-servers http://127.0.0.1:2379 --cert-dir "$dir" --advertise-address $address \
	--token-auth-file tokens.csv --service-cluster-ip-range 10.96.0.0/24 --service-account-issuer https://test \
	--service-account-key-file accounts.key --service-account-signing-key-file accounts.key

tar -C /usr/bin -ch catatonit | podman import --quiet --change 'ENTRYPOINT ["/catatonit", "-P"]' - localhost/pause:test
await ctr version
for image in pause pando; do podman save --quiet localhost/$image:test | ctr --namespace k8s.io images import -; done
await kubectl get --raw /readyz

# The kubelet would write these settings of the kernel. It reads files instead.
for setting in vm/{overcommit_memory=1,panic_on_oom=0} kernel/{panic=10,panic_on_oops=1} kernel/keys/root_max{keys=1000000,bytes=25000000}; do
	file=$(mktemp)
	echo "${setting#*=}" >"$file"
	mount --bind "$file" "/proc/sys/${setting%=*}"
done
cat >kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
cgroupDriver: cgroupfs
cgroupsPerQOS: false
enforceNodeAllocatable: []
oomScoreAdj: 0
protectKernelDefaults: true
failSwapOn: false
makeIPTablesUtilChains: false
evictionHard: {nodefs.available: 0%}
imageGCHighThresholdPercent: 100
clusterDNS: [$address]
clusterDomain: cluster.local
END
start kubelet --config kubelet.yaml --kubeconfig "$KUBECONFIG" --root-dir "$dir/kubelet" --node-ip $address \
	--volume-plugin-dir "$dir/plugins"
# The scheduler can miss the binding of a claim. By default it then looks at the pod again after five minutes, when helm gives up.
start kube-scheduler --kubeconfig "$KUBECONFIG" --leader-elect=false --secure-port 0 --pod-max-in-unschedulable-pods-duration 10s
start kube-controller-manager --kubeconfig "$KUBECONFIG" --leader-elect=false --secure-port 0 \
	--flex-volume-plugin-dir "$dir/plugins" --node-monitor-grace-period 10m
cat >Corefile <<END
cluster.local {
	bind $address
	kubernetes {
		kubeconfig $KUBECONFIG test
	}
}
END
start coredns
echo nameserver $address >/etc/resolv.conf

# Kubernetes lets the claims of this class grow, although no driver expands their volumes.
kubectl create --validate=false --filename - <<END
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: local, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}
provisioner: kubernetes.io/no-provisioner
allowVolumeExpansion: true
END
# A volume serves one claim, so each deleted claim uses one up.
for i in {1..60}; do
	mkdir -p "volumes/$i/lost+found"
	cat <<END
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: volume-$i}
spec:
  capacity: {storage: 8Gi}
  storageClassName: local
  accessModes: [ReadWriteOnce]
  local: {path: $dir/volumes/$i}
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: Exists}]}]}}
END
done | kubectl create --validate=false --filename - >/dev/null
kubectl label namespace default pod-security.kubernetes.io/enforce=restricted
await kubectl wait --for condition=Ready node/node
await kubectl get serviceaccount default
