# The checks of packaging/verify that run the unpacked image, as a container engine would. To be sourced.
# shellcheck shell=bash disable=SC2154

blob() { echo "$image/blobs/sha256/$(jq -r "$1.digest[7:]" "$2")"; }

# unpack_image DIRECTORY: unpacks the image there, changes to it, and sets environment, entrypoint, arguments and health.
unpack_image() {
  mkdir -p "$work/run/$1"/{image,root}
  cd "$work/run/$1" || return
  local image=image manifest config
  tar -C image -xf "$source"/dist/qmgrd_*_"$arch".oci.tar
  manifest=$(blob '.manifests[0]' image/index.json)
  config=$(blob .config "$manifest")
  tar -C root -xpf "$(blob '.layers[0]' "$manifest")"
  mapfile -t environment < <(jq -r '.config.Env[]' "$config")
  mapfile -t entrypoint < <(jq -r '.config.Entrypoint[]' "$config")
  mapfile -t arguments < <(jq -r '.config.Cmd[]' "$config")
  mapfile -t health < <(jq -r '.config.Healthcheck.Test[1:][]' "$config")
  user=$(jq -r .config.User "$config")
  cp -a root/mnt/mqm volume
}

mount_root() {
  echo '127.0.0.1 localhost' >root/etc/hosts
  mount --bind -o ro root root
  mount --bind volume root/mnt/mqm
  mount -t proc proc root/proc
}

inside() { env -i "${environment[@]}" "$chroot" --userspec="$user" root "$@"; }
chroot=$(PATH=/usr/sbin:/sbin:$PATH command -v chroot)

# run_until COMMAND...: starts the container, and waits until the command succeeds.
run_until() {
  env -i "${environment[@]}" "$chroot" --userspec="$user" root "${entrypoint[@]}" "${arguments[@]}" >image.log 2>&1 &
  container=$!
  for _ in $(seq 3000); do
    if "$@" 2>/dev/null; then return; fi
    kill -0 $container 2>/dev/null || break
    sleep 0.02
  done
  cat image.log
  false
}

stop_container() {
  kill $container
  wait $container
}

rest() { curl -fsS --noproxy '*' -H 'ibm-mq-rest-csrf-token: 1' -H 'Content-Type: text/plain' "$@"; }
queues=https://localhost:9443/ibmmq/rest/v3/messaging/qmgr/QM1/queue

verify_image() {
  unpack_image default
  has_notices root root/usr/bin/qmgrd
  user=$((100000 + RANDOM))
  user+=:$user
  environment+=(LICENSE=accept MQ_APP_PASSWORD=passw0rd MQ_ENABLE_METRICS=true)
  echo 'DEFINE QLOCAL(DEV.MOUNTED)' >root/etc/mqm/20-config.mqsc
  mount_root
  if inside "${health[@]}" 2>/dev/null; then false; fi
  run_until inside chkmqready
  inside "${health[@]}"
  use_queue inside
  rest --cacert volume/QM1/https/tls.crt -u app:passw0rd -H 'ibm-mq-md-persistence: persistent' -d hello $queues/DEV.MOUNTED/message
  curl -fsS --noproxy '*' -o metrics http://127.0.0.1:9157/metrics
  grep -q '^ibmmq_queue_depth.*DEV.MOUNTED.* 1$' metrics
  stop_container

  chmod -R g+rw volume
  user=$((200000 + RANDOM)):${user#*:}
  run_until inside chkmqready
  [ "$(echo passw0rd | inside qmgrd get QM1 DEV.MOUNTED --connect 127.0.0.1:1414 --channel DEV.APP.SVRCONN \
    --user app --password-file -)" = hello ]
  stop_container

  arguments=(start --mqsc /etc/mqm) # the production command
  run_until inside chkmqready
  [ "$(grep -c 'startup script completed' image.log)" = 1 ]
  grep -q 'earlier start with --dev' image.log
  stop_container
  echo "ok: image on a read-only root, then as uid ${user%:*} after chmod -R g+rw"
}

# The defaults of MQContainer, IBM's module for Testcontainers. Its tests connect as soon as the log has the expected line.
verify_testcontainers() {
  local line
  unpack_image testcontainers
  mkdir root/run/secrets
  printf app >root/var/run/secrets/mqAppPassword
  printf admin >root/run/secrets/mqAdminPassword
  { printf 'DEFINE QLOCAL(DEV.FILLER.%s) REPLACE\n' $(seq 2000); echo 'DEFINE QLOCAL(DEV.LAST) REPLACE'; } >root/etc/mqm/99-startup.mqsc
  mount_root
  environment+=(LICENSE=accept MQ_QMGR_NAME=QM1 MQ_ENABLE_EMBEDDED_WEB_SERVER=false)
  for line in AMQ5026 'Started queue manager'; do
    run_until grep -q "$line" image.log
    sed "/$line/q" image.log | grep -q 'startup script completed'
    echo app | inside qmgrd get QM1 DEV.LAST --connect 127.0.0.1:1414 --channel DEV.APP.SVRCONN --user app --password-file -
    stop_container
    if grep -q 'Started web server' image.log; then false; fi
    rm image.log
  done
  environment+=(MQ_ENABLE_EMBEDDED_WEB_SERVER=true)
  run_until grep -q 'Started web server' image.log
  rest --cacert volume/QM1/https/tls.crt -u admin:admin -d hello $queues/DEV.LAST/message
  stop_container
  echo 'ok: image with the defaults of MQContainer'
}

pod() { jq -r '.[] | select(.kind == "StatefulSet") | .spec.template.spec | '"$1" "$work/manifest.json"; }

# project VOLUME: mounts the files of files/VOLUME as the kubelet does, as links into a hidden directory.
project() {
  local target file
  target=root$(pod ".containers[0].volumeMounts[] | select(.name == \"$1\") | .mountPath")
  mkdir -p "$target"
  cp -r "files/$1" "$target/..version"
  chgrp -R "$fs_group" "$target"
  chmod 440 "$target"/..version/*
  ln -s ..version "$target/..data"
  for file in "files/$1"/*; do ln -s "..data/${file##*/}" "$target/${file##*/}"; done
}

probe() { inside "$(pod ".containers[0].$1.exec.command[0]")"; }

# The startup probe already succeeds during recovery. A pod gets traffic only once it is also ready.
pod_ready() { probe startupProbe && probe readinessProbe; }

verify_kubernetes() {
  local fs_group client zone
  unpack_image kubernetes
  mapfile -t -O ${#environment[@]} environment < <(pod '.containers[0].env[] | "\(.name)=\(.value)"')
  mapfile -t arguments < <(pod '.containers[0].args[]')
  user=$(pod '.securityContext | "\(.runAsUser):\(.runAsGroup)"') fs_group=$(pod .securityContext.fsGroup)
  [ "$(pod '.containers[0].volumeMounts[] | select(.name == "data") | .mountPath')" = /mnt/mqm ]
  mkdir -p files/{config,tls,users}
  jq -j '.[] | select(.kind == "ConfigMap") | .data["config.mqsc"]' "$work/manifest.json" >files/config/config.mqsc
  openssl req -x509 -newkey rsa:2048 -nodes -days 365 -subj /CN=qm1 -addext subjectAltName=DNS:localhost \
    -keyout files/tls/tls.key -out files/tls/tls.crt 2>/dev/null
  printf orders-secret >files/users/orders
  printf apps >files/users/orders.groups
  project config
  project tls
  project users
  cp files/tls/tls.crt root/ca.crt
  chown "0:$fs_group" volume
  chmod 2775 volume
  mount_root
  client=(QM1 APP.ORDERS --connect localhost:1414 --channel APP --tls-ca /ca.crt)

  run_until pod_ready
  probe livenessProbe
  rest --cacert files/tls/tls.crt -u orders:orders-secret -H 'ibm-mq-md-persistence: persistent' -d hello $queues/APP.ORDERS/message
  [[ $(inside qmgrd get "${client[@]}" 2>&1 || true) == *2035* ]]
  inside qmgrd check QM1 --security
  zone=$(pod '.containers[0].env[] | select(.name == "TZ") | .value')
  [[ $(echo 'DISPLAY QMSTATUS STARTTI' | inside runmqsc QM1) =~ STARTTI\(($(TZ=$zone date +%H)|$(TZ=$zone date -d '-2 minutes' +%H))\. ]]
  stop_container

  chmod -R g+rw volume
  user=$((200000 + RANDOM)):$fs_group
  run_until pod_ready
  [ "$(echo orders-secret | inside qmgrd get "${client[@]}" --user orders --password-file -)" = hello ]
  stop_container

  [[ $(environment+=(MQ_NATIVE_HA=true) && inside "${entrypoint[@]}" "${arguments[@]}" 2>&1 || true) =~ MQ_NATIVE_HA\ needs ]]
  echo "ok: image with the example manifest, then as uid ${user%:*} after chmod -R g+rw"
}
