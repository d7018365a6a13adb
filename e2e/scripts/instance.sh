#!/bin/bash
# As mqm, on each of two hosts: sets up and starts an instance of the multi-instance queue manager HA.1.
set -e
amqmfsck /var/shared/data
if [ ! -f /var/shared/add.sh ]; then
  crtmqm -md /var/shared/data -ld /var/shared/logs HA.1
  dspmqinf -o command HA.1 >/var/shared/add.sh
fi
dspmqinf HA.1 || sh /var/shared/add.sh
strmqm -x HA.1 || [ $? = 30 ]
