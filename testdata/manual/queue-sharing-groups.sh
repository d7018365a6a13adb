umask 077
echo "$CA" >ca.pem
echo "$CLIENT" | tee client.pem >client.key
echo passw0rd >password
#> host1$ qmgrd start
cp host1/data/QM1/group/group.key .
#> host2$ qmgrd start
host1$ eventually displays QM1 'DISPLAY GROUP' QM2
#> --group-endpoints
on host3
qmgrd start QM1 --detach
eventually displays QM1 'DEFINE CFSTRUCT(APP) REPLACE' '^AMQ....I'
# Without the user, etcd refuses a member.
qmgrd create QM2 --qsg SHOP --group-endpoints https://etcd1.example:2379 --group-ca ca.pem --group-cert client.pem --group-cert-key client.key
qmgrd start QM2 --detach
eventually displays QM2 'DISPLAY GROUP' 'credentials|permission'
if displays QM1 'DISPLAY GROUP' QM2; then exit 1; fi
on
