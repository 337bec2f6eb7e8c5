using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Tests;

public sealed class UpdateFeaturesTests
{
    private const sbyte Upgrade = 1;
    private const sbyte SafeDowngrade = 2;
    private const sbyte UnsafeDowngrade = 3;

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    public async Task An_operator_raises_the_level(short version)
    {
        await using GatewayHost host = await GatewayHost.StartAsync();
        using KafkaClient client = await host.ConnectAsync();
        if (version >= 1)
        {
            Assert.Equal((KafkaError.None, null), await UpdateAsync(client, version, 9, validateOnly: true));
            Assert.Equal(8, host.Node.Metadata.Level);
        }

        Assert.Equal((KafkaError.None, null), await UpdateAsync(client, version, 9));
        Assert.Equal(9, host.Node.Metadata.Level);
        Assert.Equal((KafkaError.None, null), await UpdateAsync(client, version, 9)); // The cluster already has this level.
        (KafkaError error, string? message) = await UpdateAsync(client, version, 8, type: SafeDowngrade);
        Assert.Equal(KafkaError.InvalidUpdateVersion, error);
        Assert.Contains("The cluster is at 9", message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(FeatureLevel.Name, 9, 0, "does not support the given upgrade type")]
    [InlineData(FeatureLevel.Name, 9, 4, "does not support the given upgrade type")]
    [InlineData(FeatureLevel.Name, 9, SafeDowngrade, "Can't downgrade to a newer version")]
    [InlineData(FeatureLevel.Name, 9, UnsafeDowngrade, "Can't downgrade to a newer version")]
    [InlineData(FeatureLevel.Name, 0, UnsafeDowngrade, "The controller speaks 8 to 9")]
    [InlineData(FeatureLevel.Name, 10, Upgrade, "The controller speaks 8 to 9")]
    [InlineData("metadata.version", 2, Upgrade, "unknown; only chronik.level can be updated")]
    public async Task Impossible_updates_are_refused_with_the_reason(string feature, short level, sbyte type, string reason)
    {
        await using GatewayHost host = await GatewayHost.StartAsync();
        using KafkaClient client = await host.ConnectAsync();
        foreach (short version in (short[])[1, 2])
        {
            (KafkaError error, string? message) = await UpdateAsync(client, version, level, type, feature: feature);
            Assert.Equal(KafkaError.InvalidUpdateVersion, error);
            Assert.Contains($"Invalid update version {level} for feature {feature}.", message, StringComparison.Ordinal);
            Assert.Contains(reason, message, StringComparison.Ordinal);
        }

        Assert.Equal(8, host.Node.Metadata.Level);
    }

    [Fact]
    public async Task The_level_cannot_exceed_that_of_a_registered_broker()
    {
        await using GatewayHost host = await GatewayHost.StartAsync();
        host.Node.Apply(new BrokerRegistered(new NodeId(8), [new BrokerEndpoint("PLAINTEXT", "old", 1)], null));
        using KafkaClient client = await host.ConnectAsync();
        (KafkaError error, string? message) = await UpdateAsync(client, 2, 9);
        Assert.Equal(KafkaError.InvalidUpdateVersion, error);
        Assert.Contains("broker 8 speaks 1", message, StringComparison.Ordinal);
        Assert.Equal(8, host.Node.Metadata.Level);
    }

    private static async Task<(KafkaError Error, string? Message)> UpdateAsync(
        KafkaClient client, short version, short level, sbyte type = Upgrade, bool validateOnly = false, string feature = FeatureLevel.Name)
    {
        UpdateFeaturesRequest request = new()
        {
            TimeoutMs = 10_000,
            FeatureUpdates = [new() { Feature = feature, MaxVersionLevel = level, UpgradeType = type }],
            ValidateOnly = validateOnly,
        };
        UpdateFeaturesResponse response = await client.CallAsync(request, version);
        if (version >= 2)
        {
            Assert.Empty(response.Results);
            return ((KafkaError)response.ErrorCode, response.ErrorMessage);
        }

        UpdateFeaturesResponse.UpdatableFeatureResult result = Assert.Single(response.Results);
        Assert.Equal((feature, response.ErrorCode), (result.Feature, result.ErrorCode));
        return ((KafkaError)result.ErrorCode, result.ErrorMessage);
    }
}
