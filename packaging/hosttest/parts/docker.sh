# docs/containers.md under Docker.
packaged_host
systemctl start docker
follow containers.md 'docker run'
grep -q 'QUEUE(DEV.QUEUE.1)' /tmp/followed
qmgrd restore --verify qm1.bak
(umask 077 && echo passw0rd >/tmp/password)
client() { qmgrd "$1" QM1 DEV.QUEUE.1 --connect localhost:1414 --channel DEV.APP.SVRCONN --user app --password-file /tmp/password "${@:2}"; }
echo kept | client put --persistent
follow containers.md 'endmqm -i'
prints kept client browse
docker stop -t 60 qm1 >/dev/null
prints '^0$' docker inspect -f '{{.State.ExitCode}}' qm1
docker start qm1 >/dev/null
eventually prints '^healthy$' docker inspect -f '{{.State.Health.Status}}' qm1
eventually prints '^kept$' client get
docker rm -f qm1 >/dev/null

# By default, endmqm ends the container.
docker run -d --name plain -v qm1:/mnt/mqm qmgrd >/dev/null
eventually docker exec plain chkmqready
docker exec plain endmqm -i QM1 >/dev/null || true # the container may end first
eventually prints '^exited 0$' docker inspect -f '{{.State.Status}} {{.State.ExitCode}}' plain
docker rm plain >/dev/null

new_key examples/compose tls 90
(umask 077 && echo orders-secret >examples/compose/password.txt)
chown -R reader: examples/compose
follow containers.md 'compose up'
cd examples/compose
cp password.txt /tmp/password
put() { qmgrd put QM1 APP.ORDERS --connect localhost:1414 --channel APP --tls-ca tls.crt "$@" <<<hi; }
eventually put --user orders --password-file /tmp/password
prints 2035 put
docker compose down -v 2>/dev/null
systemctl stop docker.socket docker containerd
