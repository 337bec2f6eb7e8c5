using Chronik.Model;
using Chronik.Raft;
using Chronik.Replication;
using Chronik.Storage;

namespace Chronik.Simulation;

/// <summary>The settings of a replica, from the run's parameters.</summary>
internal static class ReplicaSettings
{
    public static ReplicaOptions Of(Simulation sim, Node node, int index, bool recovering)
    {
        Parameters parameters = sim.Parameters;
        Group group = sim.Groups[index];
        RaftOptions raft = sim.Liveness.Raft with
        {
            Self = node.Self,
            MessageBytes = parameters.MessageBytes,
            InflightMessages = parameters.InflightMessages,
            Seed = parameters.Seed + ((ulong)index << 32) + (ulong)node.Incarnation,
            PlantedFault = sim.Plant.Core,
        };
        TopicPartition name = new(group.Topic, group.Id.Partition);
        TopicConfig config = node.Metadata.ConfigOf(group);
        return new ReplicaOptions(name, group.Id, node.Hosted.First(index).Voters, config, raft)
        {
            Log = new LogOptions { IndexIntervalBytes = 256 },
            PlantedFault = sim.Plant.Replica,
            RecoveringLife = recovering ? sim.Random.Next(int.MaxValue) : null,
        };
    }
}
