using Chronik.Server.Hosting;

namespace Chronik.Server.Tests;

public sealed class InProcessConnectionTests
{
    [Fact]
    public async Task A_connection_that_comes_too_late_for_its_broker_ends()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(1);
        ChronikHost host = cluster[1];
        await cluster.StopAsync(1);
        InProcessConnection connection = InProcessConnection.Open(host.ServeAsync, host.Ended, "late");
        await using Stream requests = connection.Requests;
        await using Stream answers = connection.Answers;
        Assert.Equal(0, await answers.ReadAsync(new byte[1]).AsTask().WaitAsync(Eventually.Timeout));
    }
}
