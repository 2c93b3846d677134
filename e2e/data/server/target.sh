#!/bin/sh
# The storage of e2e/tests/volumes/vm/server.sh. One target takes CHAP in both directions; the other one lets in two initiators by
# their names, one of which is the host with a session of its own. iscsiadm comes back, and its arguments are noted.
set -e
iqn=iqn.2026-01.test.katena

tgtadm --mode target --op new --tid 1 --targetname $iqn:secret
lun=0
for file in blank data raw alone; do
    tgtadm --mode logicalunit --op new --tid 1 --lun $((lun += 1)) --backing-store /nas/$file
done
tgtadm --mode account --op new --user ali --password "open sesame=1"
tgtadm --mode account --op new --user cave --password sesame-in-return
tgtadm --mode account --op bind --tid 1 --user ali
tgtadm --mode account --op bind --tid 1 --user cave --outgoing
tgtadm --mode target --op bind --tid 1 --initiator-address ALL

tgtadm --mode target --op new --tid 2 --targetname $iqn:open
tgtadm --mode logicalunit --op new --tid 2 --lun 1 --backing-store /nas/shared
tgtadm --mode target --op bind --tid 2 --initiator-name $iqn:reader
tgtadm --mode target --op bind --tid 2 --initiator-name $iqn:host

[ -e /server/iscsiadm ] || exit 0 # after a boot, all else is as it was left

echo "InitiatorName=$iqn:host" >/etc/iscsi/initiatorname.iscsi
mv /server/iscsiadm /usr/sbin/real-iscsiadm
real-iscsiadm --mode iface --interface storage --op new
real-iscsiadm --mode iface --interface storage --op update --name iface.net_ifacename --value lo
real-iscsiadm --mode node --targetname $iqn:open --portal 127.0.0.1:3260,1 --op new
real-iscsiadm --mode node --targetname $iqn:open --op update --name node.session.scan --value manual
real-iscsiadm --mode node --targetname $iqn:open --login
install /dev/stdin /usr/sbin/iscsiadm <<'END'
#!/bin/sh
echo "$@" >>/server/arguments
exec real-iscsiadm "$@"
END

modprobe scsi_debug dev_size_mb=8
udevadm settle
