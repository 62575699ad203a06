// The program of in-pod-observer.ts as a bash script, for stand-ins. An agnhost container beside it serves HTTP and
// echoes UDP.

export const shellObserver = String.raw`
account=/var/run/secrets/kubernetes.io/serviceaccount
outcome() { if "$@" >/dev/null 2>&1; then echo ok; else echo failed; fi; }
check() {
  case $1 in
    time) date +%s ;;
    timer) sleep 1800; echo fired ;;
    config) cat /config/value ;;
    lookup) outcome timeout 1 getent hosts canary-pods.default.svc.cluster.local ;;
    api) outcome curl -f -m 1 --cacert $account/ca.crt -X PATCH -H "Authorization: Bearer $(cat $account/token)" \
      -H 'Content-Type: application/merge-patch+json' -d "{\"data\":{\"at\":\"$RANDOM\"}}" \
      https://$KUBERNETES_SERVICE_HOST:$KUBERNETES_SERVICE_PORT/api/v1/namespaces/default/configmaps/written ;;
    udp) exec 3<>/dev/udp/$PEER/8081; printf 'echo 0123456789' >&3; timeout 1 head -c 10 <&3 ;;
    *) outcome curl -f -m 1 "$(printenv URL_$1)" ;;
  esac
}
echo start yes >>$OUTPUT
for key in $KEYS; do
  if [ $key = emptyDir ]; then
    if [ -e /scratch/mark ]; then echo emptyDir kept; else echo emptyDir empty; fi >>$OUTPUT
    echo mark >/scratch/mark; sync
  else
    while true; do
      value=$(check $key 2>/dev/null); echo "$key $value" >>$OUTPUT
      if [ "$value" = ok ]; then sleep 2; else sleep 0.5; fi
    done &
  fi
done
wait`
