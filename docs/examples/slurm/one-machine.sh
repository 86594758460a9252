#!/bin/sh
# Sets up Slurm with two nodes on one machine, so that you can try grade.sbatch. Run it as root on a
# disposable machine:
#
#   apt-get install slurm-wlm munge && ./one-machine.sh && sinfo
set -eu
host=$(hostname)
log=/var/log/slurm spool=/var/spool
mkdir -p "$log" /run/munge "$spool/slurmctld" "$spool/slurmd.node1" "$spool/slurmd.node2"
chown slurm "$log" "$spool/slurmctld"
chown munge /run/munge
cat > /etc/slurm/slurm.conf <<END
ClusterName=one-machine
SlurmctldHost=$host
SlurmUser=slurm
StateSaveLocation=$spool/slurmctld
SlurmctldLogFile=$log/slurmctld.log
SlurmctldPidFile=/run/slurmctld.pid
SlurmdSpoolDir=$spool/slurmd.%n
SlurmdLogFile=$log/slurmd.%n.log
SlurmdPidFile=/run/slurmd.%n.pid
ProctrackType=proctrack/linuxproc
TaskPlugin=task/none
SelectType=select/cons_tres
SelectTypeParameters=CR_Core_Memory
NodeName=node1 NodeHostname=$host Port=17001 CPUs=2 RealMemory=4096
NodeName=node2 NodeHostname=$host Port=17002 CPUs=2 RealMemory=4096
PartitionName=main Nodes=ALL Default=YES
END
pgrep munged > /dev/null || runuser -u munge -- munged
slurmctld
slurmd -N node1
slurmd -N node2
