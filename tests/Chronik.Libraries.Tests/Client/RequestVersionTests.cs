using Chronik.Cli.Tests;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Client.Tests;

public sealed class RequestVersionTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    [Theory]
    [InlineData(13, false, 7)]
    [InlineData(13, true, 10)]
    [InlineData(9, true, 7)]
    [InlineData(5, true, 5)]
    public async Task The_highest_version_that_both_sides_handle_is_sent(short served, bool withIds, short sent)
    {
        OlderDialer dialer = new(broker.Broker.BootstrapServers, new() { [ApiKey.Metadata] = served });
        using KafkaCluster cluster = new(dialer, Eventually.Timeout, CancellationToken.None);

        await cluster.MetadataAsync([], withIds: withIds);
        await cluster.MetadataAsync([], withIds: withIds);

        Assert.Equal([(ApiKey.ApiVersions, 0), (ApiKey.Metadata, sent), (ApiKey.Metadata, sent)], dialer.Sent);
    }

    [Theory]
    [InlineData(3, "versions 0 to 3")]
    [InlineData(-1, "none")]
    public async Task A_missing_version_is_named_and_not_retried(short served, string text)
    {
        OlderDialer dialer = new(broker.Broker.BootstrapServers, new() { [ApiKey.Metadata] = served });
        using KafkaCluster cluster = new(dialer, Eventually.Timeout, CancellationToken.None) { RetriesFromStart = true };

        MissingApiException failure = await Assert.ThrowsAsync<MissingApiException>(() => cluster.MetadataAsync([]));

        Assert.EndsWith($"needs Metadata in versions 4 to 7, and the broker has {text}.", failure.Message, StringComparison.Ordinal);
        Assert.Equal([ApiKey.ApiVersions], dialer.Sent.Select(one => one.Api));
    }

    [Fact]
    public async Task Requests_keep_their_order_behind_the_greeting_and_a_refused_one_harms_no_other()
    {
        OlderDialer dialer = new(broker.Broker.BootstrapServers, new() { [ApiKey.ListGroups] = -1 });
        using ClientConnection connection = await dialer.OpenAsync(dialer.First.Single(), Eventually.Timeout, CancellationToken.None);

        Task first = connection.AskAsync(new MetadataRequest { Topics = [] }, version: 4);
        Task refused = connection.AskAsync(new ListGroupsRequest(), version: 4);
        Task own = connection.AskAsync(new ImportRequest(), version: 0);
        Task last = connection.AskAsync(new MetadataRequest { Topics = [] }, version: 5);

        await Task.WhenAll(first, own, last);
        await Assert.ThrowsAsync<MissingApiException>(() => refused);
        Assert.Equal(
            [(ApiKey.ApiVersions, 0), (ApiKey.Metadata, 4), (ApiKey.ApiVersions, 3), (ApiKey.Import, 0), (ApiKey.Metadata, 5)],
            dialer.Sent);
    }

    [Fact]
    public async Task Another_kind_of_broker_is_asked_once_and_gets_none_of_our_own_requests()
    {
        await broker.Broker.CreateTopicAsync("unindexed");
        OlderDialer dialer = new(broker.Broker.BootstrapServers, new() { [ApiKey.ApiVersions] = 2 }); // Features come with version 3.
        using KafkaCluster cluster = new(dialer, Eventually.Timeout, CancellationToken.None) { RetriesFromStart = true };
        KeyReader reader = new(cluster, "unindexed");

        MissingApiException failure = await Assert.ThrowsAsync<MissingApiException>(() => reader.LastAsync("tea"u8.ToArray()));
        await Assert.ThrowsAsync<MissingApiException>(() => reader.HistoryAsync("tea"u8.ToArray()).FirstAsync().AsTask());

        Assert.StartsWith("A read by key needs Chronik", failure.Message, StringComparison.Ordinal);
        Assert.False(failure.IsRetriable());
        Assert.Equal([(ApiKey.ApiVersions, 2)], dialer.Sent.Where(one => one is not ((ApiKey.Metadata, _) or (ApiKey.ApiVersions, 0))));
    }

    [Fact]
    public async Task A_broker_without_our_features_is_not_offered_a_schedule()
    {
        await broker.Broker.CreateTopicAsync("unscheduled");
        OlderDialer dialer = new(broker.Broker.BootstrapServers, new() { [ApiKey.ApiVersions] = 2 }); // Features come with version 3.
        using KafkaCluster cluster = new(dialer, Eventually.Timeout, CancellationToken.None);

        ClientException refusal = await Assert.ThrowsAsync<ClientException>(() => Admin.Schedules.RequireAsync(cluster, "unscheduled"));

        Assert.EndsWith("Only Chronik has schedules.", refusal.Message, StringComparison.Ordinal);
    }
}
