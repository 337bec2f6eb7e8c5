using Chronik.Gateway.Sessions;

namespace Chronik.Gateway.Tests;

/// <summary>The settings by which a node delivers to a share group.</summary>
public sealed class ShareConfigCacheTests
{
    [Fact]
    public async Task A_group_keeps_order_until_a_restarted_node_knows_that_it_has_none()
    {
        await using GatewayHost host = await GatewayHost.StartAsync();
        ShareConfigCache settings = new(host.Node);

        host.Node.HasLoadedMetadata = false;
        Assert.True(settings.Of("billing").OrdersByKey);

        host.Node.HasLoadedMetadata = true;
        Assert.False(settings.Of("billing").OrdersByKey);
    }

    [Fact]
    public async Task A_group_gets_only_committed_records_until_a_restarted_node_knows_its_isolation()
    {
        await using GatewayHost host = await GatewayHost.StartAsync();
        ShareConfigCache settings = new(host.Node);

        host.Node.HasLoadedMetadata = false;
        Assert.True(settings.Of("billing").ReadsCommitted);

        host.Node.HasLoadedMetadata = true;
        Assert.False(settings.Of("billing").ReadsCommitted);
    }
}
