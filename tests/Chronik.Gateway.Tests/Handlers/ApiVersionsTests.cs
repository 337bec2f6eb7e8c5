using Chronik.Gateway.Handlers;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Tests;

public sealed class ApiVersionsTests
{
    private static readonly ApiVersionsRequest Ask = new() { ClientSoftwareName = "test", ClientSoftwareVersion = "1" };

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public async Task Every_version_lists_exactly_the_served_APIs(short version)
    {
        await using GatewayHost host = await GatewayHost.StartAsync();
        using KafkaClient client = await host.ConnectAsync();
        ApiVersionsResponse response = await client.CallAsync(Ask, version);
        Assert.Equal(0, response.ErrorCode);
        ApiKey[] own = [ApiKey.ReadKey, ApiKey.ReadKeys, ApiKey.DescribeWaiting, ApiKey.Import, ApiKey.RestartImport];
        Assert.Equal(
            host.Apis.All.Where(api => !own.Contains(api.Key)).Select(api => ((short)api.Key, api.MinAdvertisedVersion, api.MaxVersion)),
            response.ApiKeys.Select(api => (api.ApiKey, api.MinVersion, api.MaxVersion)));
        Assert.DoesNotContain(response.ApiKeys, api => api.ApiKey == (short)ApiKey.AlterReplicaLogDirs);
        Assert.Equal((0, 13), Range(response, ApiKey.Produce));
        Assert.Equal((4, 18), Range(response, ApiKey.Fetch));
        Assert.Equal((0, 13), Range(response, ApiKey.Metadata));
        Assert.Equal((0, 9), Range(response, ApiKey.JoinGroup));
    }

    [Fact]
    public async Task The_clusters_level_and_the_transaction_version_are_features()
    {
        await using GatewayHost host = await GatewayHost.StartAsync();
        using KafkaClient client = await host.ConnectAsync();
        ApiVersionsResponse response = await client.CallAsync(Ask, 4);
        ApiVersionsResponse.SupportedFeatureKey supported = response.SupportedFeatures[0];
        Assert.Equal(("chronik.level", 8, 9), (supported.Name, supported.MinVersion, supported.MaxVersion));
        Assert.Equal(8, response.FinalizedFeaturesEpoch);
        host.Node.Apply(new LevelChanged(9));
        response = await client.CallAsync(Ask, 4);
        Assert.Equal(
            [("chronik.level", 9), ("transaction.version", 2), ("group.version", 1)],
            response.FinalizedFeatures.Take(3).Select(feature => (feature.Name, feature.MaxVersionLevel)));
        Assert.Contains(response.SupportedFeatures, feature => feature.MinVersion == 0);
        Assert.DoesNotContain((await client.CallAsync(Ask, 3)).SupportedFeatures, feature => feature.MinVersion == 0);
    }

    [Fact]
    public async Task A_too_new_version_is_answered_in_the_oldest_one()
    {
        await using GatewayHost host = await GatewayHost.StartAsync();
        using KafkaClient client = await host.ConnectAsync();
        await client.SendRawAsync(KafkaClient.Frame((short)ApiKey.ApiVersions, 99, 4711, writer => writer.WriteInt64(0), headerVersion: 2));
        byte[] frame = (await client.ReceiveFrameAsync())!;
        KafkaReader reader = new(frame);
        Assert.Equal(4711, reader.ReadInt32());
        ApiVersionsResponse response = ApiVersionsResponse.Read(ref reader, 0);
        reader.RequireEnd();
        Assert.Equal((short)KafkaError.UnsupportedVersion, response.ErrorCode);
        Assert.Equal(
            ((short)ApiKey.ApiVersions, 0, 4), Assert.Single(response.ApiKeys.Select(api => (api.ApiKey, api.MinVersion, api.MaxVersion))));
        Assert.Equal(0, (await client.CallAsync(Ask, 4)).ErrorCode);
    }

    [Fact]
    public async Task Every_served_API_answers_an_empty_request_in_every_version()
    {
        await using GatewayHost host = await GatewayHost.StartAsync();
        foreach (ApiHandler api in host.Apis.All)
        {
            for (short version = api.MinVersion; version <= api.MaxVersion; version++)
            {
                using KafkaClient client = await host.ConnectAsync();
                await client.SendAsync(Empty(api.Key), version);
                IResponseMessage response = await client.ReceiveAsync<IResponseMessage>();
                Assert.Equal(api.Key, response.ApiKey);
            }
        }

        await host.UntilMemoryIsFree();
    }

    [Fact]
    public async Task Every_served_API_ignores_bytes_after_the_last_field()
    {
        await using GatewayHost host = await GatewayHost.StartAsync();
        foreach (ApiHandler api in host.Apis.All)
        {
            for (short version = api.MinVersion; version <= api.MaxVersion; version++)
            {
                using KafkaClient client = await host.ConnectAsync();
                await client.SendAsync(Empty(api.Key), version, surplus: 3);
                IResponseMessage response = await client.ReceiveAsync<IResponseMessage>();
                Assert.Equal(api.Key, response.ApiKey);
                Assert.Equal(0, (await client.CallAsync(Ask, 4)).ErrorCode);
            }
        }
    }

    /// <summary>An empty request.</summary>
    internal static IRequestMessage Empty(ApiKey key)
    {
        Type type = typeof(ApiVersionsRequest).Assembly.GetType($"Chronik.Protocol.Messages.{key}Request")!;
        IRequestMessage request = (IRequestMessage)Activator.CreateInstance(type)!;
        if (request is ProduceRequest produce) produce.Acks = -1;
        return request;
    }

    private static (int, int) Range(ApiVersionsResponse response, ApiKey key)
    {
        ApiVersionsResponse.ApiVersion range = response.ApiKeys.Single(api => api.ApiKey == (short)key);
        return (range.MinVersion, range.MaxVersion);
    }
}
