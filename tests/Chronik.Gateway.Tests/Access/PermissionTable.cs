using Chronik.Metadata;
using Chronik.Protocol;
using static Chronik.Metadata.AclOperation;
using static Chronik.Metadata.AclResourceType;

namespace Chronik.Gateway.Tests;

/// <summary>The permissions that Kafka 4.3 asks for in each API that clients may use.</summary>
internal static class PermissionTable
{
    /// <summary>Without permissions: every client may use the API.</summary>
    public static readonly Dictionary<ApiKey, (AclOperation Operation, AclResourceType Type)[]> Rows = new()
    {
        [ApiKey.Produce] = [(Write, TransactionalId), (Write, Topic)],
        [ApiKey.Fetch] = [(Read, Topic), (ClusterAction, Cluster)],
        [ApiKey.ListOffsets] = [(Describe, Topic)],
        [ApiKey.Metadata] = [(Describe, Topic), (Create, Cluster), (Create, Topic), (Describe, Cluster)],
        [ApiKey.OffsetCommit] = [(Read, Group), (Read, Topic)],
        [ApiKey.OffsetFetch] = [(Describe, Group), (Describe, Topic)],
        [ApiKey.FindCoordinator] = [(Describe, Group), (Describe, TransactionalId), (ClusterAction, Cluster)],
        [ApiKey.JoinGroup] = [(Read, Group)],
        [ApiKey.Heartbeat] = [(Read, Group)],
        [ApiKey.LeaveGroup] = [(Read, Group)],
        [ApiKey.SyncGroup] = [(Read, Group)],
        [ApiKey.DescribeGroups] = [(Describe, Group)],
        [ApiKey.ListGroups] = [(Describe, Cluster), (Describe, Group)],
        [ApiKey.SaslHandshake] = [],
        [ApiKey.ApiVersions] = [],
        [ApiKey.CreateTopics] = [(Create, Cluster), (Create, Topic), (DescribeConfigs, Topic)],
        [ApiKey.DeleteTopics] = [(Delete, Cluster), (Describe, Topic), (Delete, Topic)],
        [ApiKey.DeleteRecords] = [(Delete, Topic)],
        [ApiKey.InitProducerId] = [(Write, TransactionalId), (IdempotentWrite, Cluster), (Write, Topic)],
        [ApiKey.OffsetForLeaderEpoch] = [(ClusterAction, Cluster), (Describe, Topic)],
        [ApiKey.AddPartitionsToTxn] = [(Write, TransactionalId), (Write, Topic), (ClusterAction, Cluster)],
        [ApiKey.AddOffsetsToTxn] = [(Write, TransactionalId), (Read, Group)],
        [ApiKey.EndTxn] = [(Write, TransactionalId)],
        [ApiKey.WriteTxnMarkers] = [(Alter, Cluster), (ClusterAction, Cluster)],
        [ApiKey.TxnOffsetCommit] = [(Write, TransactionalId), (Read, Group), (Read, Topic)],
        [ApiKey.DescribeAcls] = [(Describe, Cluster)],
        [ApiKey.CreateAcls] = [(Alter, Cluster)],
        [ApiKey.DeleteAcls] = [(Alter, Cluster)],
        [ApiKey.DescribeConfigs] = [(DescribeConfigs, Topic), (DescribeConfigs, Group), (DescribeConfigs, Cluster)],
        [ApiKey.AlterConfigs] =
            [(AclOperation.AlterConfigs, Topic), (AclOperation.AlterConfigs, Group), (AclOperation.AlterConfigs, Cluster)],
        [ApiKey.DescribeLogDirs] = [(Describe, Cluster)],
        [ApiKey.SaslAuthenticate] = [],
        [ApiKey.CreatePartitions] = [(Alter, Topic)],
        // Clients without an identity get no tokens, even with permissions.
        [ApiKey.CreateDelegationToken] = [],
        [ApiKey.RenewDelegationToken] = [],
        [ApiKey.ExpireDelegationToken] = [],
        [ApiKey.DescribeDelegationToken] = [],
        [ApiKey.DeleteGroups] = [(Delete, Group)],
        [ApiKey.ElectLeaders] = [(Alter, Cluster)],
        [ApiKey.IncrementalAlterConfigs] =
            [(AclOperation.AlterConfigs, Topic), (AclOperation.AlterConfigs, Group), (AclOperation.AlterConfigs, Cluster)],
        [ApiKey.AlterPartitionReassignments] = [(Alter, Cluster)],
        [ApiKey.ListPartitionReassignments] = [(Describe, Cluster)],
        [ApiKey.OffsetDelete] = [(Delete, Group), (Read, Topic)],
        [ApiKey.DescribeClientQuotas] = [(DescribeConfigs, Cluster)],
        [ApiKey.AlterClientQuotas] = [(AclOperation.AlterConfigs, Cluster)],
        [ApiKey.DescribeUserScramCredentials] = [(Describe, Cluster)],
        [ApiKey.AlterUserScramCredentials] = [(Alter, Cluster)],
        [ApiKey.DescribeQuorum] = [(Describe, Cluster)],
        [ApiKey.UpdateFeatures] = [(Alter, Cluster)],
        [ApiKey.DescribeCluster] = [(Describe, Cluster)],
        [ApiKey.DescribeProducers] = [(Read, Topic)],
        [ApiKey.ReadKey] = [(Read, Topic)],
        [ApiKey.ReadKeys] = [(Read, Topic)],
        [ApiKey.DescribeWaiting] = [(Read, Topic)],
        [ApiKey.Import] = [(Alter, Cluster)],
        [ApiKey.RestartImport] = [(Alter, Cluster)],
        [ApiKey.UnregisterBroker] = [(Alter, Cluster)],
        [ApiKey.DescribeTransactions] = [(Describe, TransactionalId), (Describe, Topic)],
        [ApiKey.ListTransactions] = [(Describe, TransactionalId)],
        [ApiKey.ConsumerGroupHeartbeat] = [(Read, Group), (Describe, Topic)],
        [ApiKey.ConsumerGroupDescribe] = [(Describe, Group), (Describe, Topic)],
        [ApiKey.ListConfigResources] = [(DescribeConfigs, Cluster)],
        [ApiKey.DescribeTopicPartitions] = [(Describe, Topic)],
        [ApiKey.ShareGroupHeartbeat] = [(Read, Group), (Describe, Topic)],
        [ApiKey.ShareGroupDescribe] = [(Describe, Group), (Describe, Topic)],
        [ApiKey.DescribeShareGroupOffsets] = [(Describe, Group), (Describe, Topic)],
        [ApiKey.AlterShareGroupOffsets] = [(Read, Group), (Read, Topic)],
        [ApiKey.DeleteShareGroupOffsets] = [(Delete, Group), (Read, Topic)],
        [ApiKey.ShareFetch] = [(Read, Group), (Read, Topic)],
        [ApiKey.ShareAcknowledge] = [(Read, Group), (Read, Topic)],
        [ApiKey.StreamsGroupHeartbeat] = [(Read, Group), (Describe, Topic), (Create, Cluster), (Create, Topic)],
        [ApiKey.StreamsGroupDescribe] = [(Describe, Group), (Describe, Topic)],
    };
}
