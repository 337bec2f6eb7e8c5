using Chronik.Protocol;

namespace Chronik.Gateway.Tests;

/// <summary>The test counts what the whole process allocates, so it runs alone, unlike the other <see cref="BadInputTests"/>.</summary>
[Collection(nameof(MemoryTests))]
public sealed class LyingArrayTests
{
    private const short Api = (short)ApiKey.Metadata;

    /// <summary>For three connections and their requests. An array of 100,000 references is larger.</summary>
    private const int AllowedBytes = 500_000;

    [Fact]
    public async Task A_lying_array_closes_the_connection_and_allocates_nothing_for_the_lie()
    {
        await using GatewayHost host = await GatewayHost.StartAsync();
        foreach (int claim in new[] { -2, int.MinValue, 1_000, 100_000, 10_000_000, 1_000_000_000, int.MaxValue })
            await AllocatesLittleAsync(host, KafkaClient.Frame(Api, 1, 1, writer => writer.WriteInt32(claim)));
        foreach (uint claim in new uint[] { 100_000, uint.MaxValue })
            await AllocatesLittleAsync(host, KafkaClient.Frame(Api, 9, 1, writer => writer.WriteUnsignedVarint(claim), headerVersion: 2));
    }

    /// <summary>The cheapest of three rounds counts: pools and caches grow once, but a lie would cost in each.</summary>
    private static async Task AllocatesLittleAsync(GatewayHost host, byte[] frame)
    {
        long least = long.MaxValue;
        for (int round = 0; round < 3; round++)
        {
            long before = GC.GetTotalAllocatedBytes(precise: true);
            await BadInputTests.CostsOnlyItselfAsync(host, frame);
            least = Math.Min(least, GC.GetTotalAllocatedBytes(precise: true) - before);
        }

        Assert.InRange(least, 0, AllowedBytes);
    }
}
