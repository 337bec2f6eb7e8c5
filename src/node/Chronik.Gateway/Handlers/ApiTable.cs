using Chronik.Gateway.Telemetry;

namespace Chronik.Gateway.Handlers;

/// <summary>The list of all served APIs. ApiVersions advertises those that Kafka has.</summary>
internal sealed class ApiTable
{
    private readonly ApiHandler?[] _byKey;

    public ApiTable(GatewayServices services)
    {
        Versions = new ApiVersionsHandler(services, this);
        All =
        [
            new ProduceHandler(services),
            new FetchHandler(services),
            new ListOffsetsHandler(services),
            new MetadataHandler(services),
            new OffsetCommitHandler(services),
            new OffsetFetchHandler(services),
            new FindCoordinatorHandler(services),
            new JoinGroupHandler(services),
            new HeartbeatHandler(services),
            new LeaveGroupHandler(services),
            new SyncGroupHandler(services),
            new DescribeGroupsHandler(services),
            new ListGroupsHandler(services),
            new SaslHandshakeHandler(services),
            Versions,
            new CreateTopicsHandler(services),
            new DeleteTopicsHandler(services),
            new DeleteRecordsHandler(services),
            new InitProducerIdHandler(services),
            new OffsetForLeaderEpochHandler(services),
            new AddPartitionsToTxnHandler(services),
            new AddOffsetsToTxnHandler(services),
            new EndTxnHandler(services),
            new WriteTxnMarkersHandler(services),
            new TxnOffsetCommitHandler(services),
            new DescribeAclsHandler(services),
            new CreateAclsHandler(services),
            new DeleteAclsHandler(services),
            new DescribeConfigsHandler(services),
            new AlterConfigsHandler(services),
            new DescribeLogDirsHandler(services),
            new SaslAuthenticateHandler(services),
            new CreatePartitionsHandler(services),
            new CreateDelegationTokenHandler(services),
            new RenewDelegationTokenHandler(services),
            new ExpireDelegationTokenHandler(services),
            new DescribeDelegationTokenHandler(services),
            new DeleteGroupsHandler(services),
            new ElectLeadersHandler(services),
            new IncrementalAlterConfigsHandler(services),
            new AlterPartitionReassignmentsHandler(services),
            new ListPartitionReassignmentsHandler(services),
            new OffsetDeleteHandler(services),
            new DescribeClientQuotasHandler(services),
            new AlterClientQuotasHandler(services),
            new DescribeUserScramCredentialsHandler(services),
            new AlterUserScramCredentialsHandler(services),
            new DescribeQuorumHandler(services),
            new UpdateFeaturesHandler(services),
            new DescribeClusterHandler(services),
            new DescribeProducersHandler(services),
            new UnregisterBrokerHandler(services),
            new DescribeTransactionsHandler(services),
            new ListTransactionsHandler(services),
            new ConsumerGroupHeartbeatHandler(services),
            new ConsumerGroupDescribeHandler(services),
            .. TelemetryHandlers(services),
            new ListConfigResourcesHandler(services),
            new DescribeTopicPartitionsHandler(services),
            new ShareGroupHeartbeatHandler(services),
            new ShareGroupDescribeHandler(services),
            new ShareFetchHandler(services),
            new ShareAcknowledgeHandler(services),
            new StreamsGroupHeartbeatHandler(services),
            new StreamsGroupDescribeHandler(services),
            new DescribeShareGroupOffsetsHandler(services),
            new AlterShareGroupOffsetsHandler(services),
            new DeleteShareGroupOffsetsHandler(services),
            new ReadKeyHandler(services),
            new ReadKeysHandler(services),
            new DescribeWaitingHandler(services),
            new ImportHandler(services),
            new RestartImportHandler(services),
        ];
        _byKey = new ApiHandler?[All.Max(handler => (int)handler.Key) + 1];
        foreach (ApiHandler handler in All) _byKey[(int)handler.Key] = handler;
    }

    /// <summary>Answers before a login, too.</summary>
    public ApiVersionsHandler Versions { get; }

    /// <summary>In the order of their keys.</summary>
    public IReadOnlyList<ApiHandler> All { get; }

    /// <summary>Null when the API is not served.</summary>
    public ApiHandler? Find(short key) => (uint)key < (uint)_byKey.Length ? _byKey[key] : null;

    // Without a collector, clients are not asked for metrics.
    private static ApiHandler[] TelemetryHandlers(GatewayServices services)
    {
        if (services.Settings.ClientMetrics is not { } settings) return [];
        ClientTelemetry telemetry = new(new MetricsCollector(settings, services.Log, services.Time), services.Time);
        return [new GetTelemetrySubscriptionsHandler(services, telemetry), new PushTelemetryHandler(services, telemetry)];
    }
}
