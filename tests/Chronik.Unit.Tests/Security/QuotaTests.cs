using System.Globalization;
using Chronik.Metadata;
using Chronik.Metadata.Tests;

namespace Chronik.Security.Tests;

public sealed class QuotaTests
{
    /// <summary>The most specific entity first, in the order of Kafka's documentation.</summary>
    private static readonly QuotaEntity[] Order =
        [new("u", "c"), new("u", ""), new("u"), new("", "c"), new("", ""), new(""), new(null, "c"), new(null, "")];

    /// <summary>The file holds the limit that Kafka 4.3.1 finds for user u and client c, for each subset of the eight quotas.</summary>
    [Fact]
    public void The_most_specific_quota_holds_as_in_Kafka()
    {
        string expected = GoldenFile.Lines("quotas").Single();
        Assert.Equal(256, expected.Length);
        for (int subset = 0; subset < 256; subset++)
        {
            World world = new();
            for (int i = 0; i < Order.Length; i++)
                if ((subset >> i & 1) != 0) Set(world, Order[i], QuotaKeys.ProducerByteRate, i + 1);
            double? limit = QuotaRules.Find(world.Image.Security, QuotaKeys.ProducerByteRate, "u", "c")?.Limit;
            Assert.Equal(expected[subset].ToString(), limit?.ToString(CultureInfo.InvariantCulture) ?? "-");
        }
    }

    /// <summary>The file contains times, amounts, and the rate that Kafka 4.3.1 measures.</summary>
    [Fact]
    public void Rates_are_measured_as_in_Kafka()
    {
        RateMeter meter = new();
        foreach ((int line, string text) in GoldenFile.Lines("rates").Index())
        {
            if (text == "new")
            {
                meter = new RateMeter();
                continue;
            }

            double[] parts = [.. text.Split('\t').Select(part => double.Parse(part, CultureInfo.InvariantCulture))];
            meter.Record(parts[1], (long)parts[0]);
            double rate = meter.Rate((long)parts[0]);
            Assert.True(Math.Abs(parts[2] - rate) < 1e-6, $"line {line + 1}: {parts[2]}, not {rate}");
        }
    }

    [Fact]
    public void Clients_share_the_quota_of_their_user_and_have_default_quotas_for_themselves()
    {
        World world = new();
        Set(world, new("u"), QuotaKeys.ProducerByteRate, 100);
        Set(world, new(null, ""), QuotaKeys.ProducerByteRate, 100);
        ClientQuotas quotas = new();
        Assert.Equal(0, Record("u", "one", 1000));
        Assert.Equal(10_000, Record("u", "two", 1000)); // 200 a second over 10 s, which is twice the limit.
        Assert.Equal(0, Record("v", "one", 1000));
        Assert.Equal(0, Record("v", "two", 1000));
        Assert.Equal(10_000, Record("w", "two", 1000)); // Only the client id matters here.
        Assert.Equal(0, quotas.Record(world.Image.Security, QuotaKeys.ConsumerByteRate, "u", "one", 1e9, 0));

        long Record(string user, string client, double amount) =>
            quotas.Record(world.Image.Security, QuotaKeys.ProducerByteRate, user, client, amount, 0);
    }

    /// <summary>Each connection sends its next request when its pause is over.</summary>
    [Theory]
    [InlineData(1, 500)]
    [InlineData(8, 10)]
    [InlineData(8, 100)]
    [InlineData(8, 500)]
    public void Connections_that_pause_for_the_delay_are_together_at_the_limit(int connections, int bytes)
    {
        World world = new();
        Set(world, new("u"), QuotaKeys.ProducerByteRate, 100);
        Set(world, new("u"), QuotaKeys.ConsumerByteRate, 100);
        ClientQuotas quotas = new();
        long produced = Run(now => (quotas.Record(world.Image.Security, QuotaKeys.ProducerByteRate, "u", "c", bytes, now), true));
        long fetched = Run(now => quotas.RecordFetch(world.Image.Security, "u", "c", bytes, now));
        Assert.InRange(produced / 1000.0, 95, 105);
        Assert.InRange(fetched / 1000.0, 95, 105);

        // The bytes of 1,000 s, after a start in which clients may use what they have saved.
        long Run(Func<long, (long DelayMs, bool IsSent)> request)
        {
            PriorityQueue<int, long> next = new(Enumerable.Range(0, connections).Select(connection => (connection, (long)connection)));
            long total = 0;
            while (next.TryDequeue(out int connection, out long now) && now < 1_100_000)
            {
                (long delay, bool isSent) = request(now);
                if (isSent && now >= 100_000) total += bytes;
                next.Enqueue(connection, now + delay + 5);
            }

            return total;
        }
    }

    [Fact]
    public void A_fetch_above_the_quota_is_not_sent_and_not_counted()
    {
        World world = new();
        Set(world, new("u"), QuotaKeys.ConsumerByteRate, 100);
        ClientQuotas quotas = new();
        Assert.Equal((0, true), Fetch(1000, 0));
        Assert.Equal((5000, false), Fetch(500, 0));
        Assert.Equal((1000, false), Fetch(100, 0)); // Less than both together would need.
        Assert.Equal((0, true), Fetch(500, 20_000));
        Assert.Equal([new ClientUsage(new("u"), 50, 0)], quotas.Busiest(QuotaKeys.ConsumerByteRate, 10, 20_000));

        (long, bool) Fetch(long bytes, long nowMs) => quotas.RecordFetch(world.Image.Security, "u", "c", bytes, nowMs);
    }

    [Fact]
    public void A_batch_that_is_larger_than_the_quota_ever_allows_is_sent_alone()
    {
        World world = new();
        Set(world, new("u"), QuotaKeys.ConsumerByteRate, 100);
        ClientQuotas quotas = new();
        Assert.Equal((40_000, true), quotas.RecordFetch(world.Image.Security, "u", "c", 5000, 0));
        Assert.False(quotas.RecordFetch(world.Image.Security, "u", "c", 5000, 5000).IsSent);
        Assert.True(quotas.RecordFetch(world.Image.Security, "u", "c", 5000, 50_000).IsSent);
    }

    [Fact]
    public void Too_much_processing_time_pauses_a_client_for_a_second_at_most()
    {
        World world = new();
        Set(world, new("u"), QuotaKeys.RequestPercentage, 1);
        Assert.Equal(1000, new ClientQuotas().Record(world.Image.Security, QuotaKeys.RequestPercentage, "u", "c", 1000, 0));
    }

    [Fact]
    public void Partitions_may_be_created_in_a_burst_and_then_at_the_limit()
    {
        World world = new();
        Set(world, new("u"), QuotaKeys.ControllerMutationRate, 10);
        ClientQuotas quotas = new();
        Assert.Equal(0, Take(110, isStrict: true, 0));
        Assert.Equal(0, Take(50, isStrict: true, 0)); // The limit was not exceeded yet.
        Assert.Equal(5000, Take(1, isStrict: true, 0)); // Refused, and not counted.
        Assert.Equal(1000, Take(1, isStrict: true, 4000));
        Assert.Equal(0, Take(1, isStrict: true, 5000));
        Assert.Equal(2100, Take(20, isStrict: false, 5000)); // An older version waits instead.

        long Take(int partitions, bool isStrict, long nowMs) =>
            quotas.RecordMutations(world.Image.Security, "u", "c", partitions, isStrict, nowMs);
    }

    [Fact]
    public void Connections_per_address_are_limited()
    {
        World world = new();
        Set(world, new(null, null, ""), QuotaKeys.ConnectionCreationRate, 2);
        Set(world, new(null, null, "10.0.0.9"), QuotaKeys.ConnectionCreationRate, 1000);
        ClientQuotas quotas = new();
        for (int i = 0; i < 20; i++) Assert.Equal(0, quotas.RecordConnection(world.Image.Security, "10.0.0.1", 0));
        for (int i = 0; i < 3; i++) Assert.Equal(500, quotas.RecordConnection(world.Image.Security, "10.0.0.1", 0));
        Assert.Equal(0, quotas.RecordConnection(world.Image.Security, "10.0.0.2", 0));
        for (int i = 0; i < 100; i++) Assert.Equal(0, quotas.RecordConnection(world.Image.Security, "10.0.0.9", 0));
    }

    [Fact]
    public void Inactive_clients_are_forgotten()
    {
        World world = new();
        Set(world, new(null, ""), QuotaKeys.ProducerByteRate, 100);
        Set(world, new(null, ""), QuotaKeys.ControllerMutationRate, 1);
        ClientQuotas quotas = new();
        for (int i = 0; i < 1000; i++)
        {
            quotas.Record(world.Image.Security, QuotaKeys.ProducerByteRate, "u", $"c{i}", 1, 100_000 + i);
            quotas.RecordMutations(world.Image.Security, "u", $"c{i}", i == 0 ? 1000 : 1, isStrict: true, 100_000 + i);
        }

        Assert.Equal(2000, quotas.Count);
        quotas.Record(world.Image.Security, QuotaKeys.ProducerByteRate, "u", "new", 1, 200_000);
        Assert.Equal(2, quotas.Count); // The new client, and the one that still has to wait.
    }

    private static void Set(World world, QuotaEntity entity, string key, double value)
    {
        (string Type, string? Name)[] parts = [("user", entity.User), ("client-id", entity.ClientId), ("ip", entity.Address)];
        QuotaEntityPart[] named =
        [
            .. parts.Where(part => part.Name is not null)
                .Select(part => new QuotaEntityPart(part.Type, part.Name == QuotaEntity.Default ? null : part.Name)),
        ];
        ItemResult result = world.Do(new AlterQuotas([new QuotaAlteration(named, [new QuotaChange(key, value)])])).Results.Single();
        World.Granted(result);
    }
}
