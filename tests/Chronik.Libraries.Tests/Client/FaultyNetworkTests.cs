using System.Collections.Concurrent;
using System.Globalization;
using Chronik.Cli.Tests;
using Chronik.Protocol;

namespace Chronik.Client.Tests;

/// <summary>
/// The real client over a network that delays, repeats and drops. A seed decides the faults and the calls, but not the threads' timing.
/// </summary>
[Trait("Tier", "2")]
public sealed class FaultyNetworkTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    private const int SeedsAtOnce = 12;

    /// <summary>Set CHRONIK_SEEDS to run more.</summary>
    private static readonly int Seeds =
        int.Parse(Environment.GetEnvironmentVariable("CHRONIK_SEEDS") ?? $"{SeedsAtOnce}", CultureInfo.InvariantCulture);

    private enum Outcome
    {
        Written,
        NotWritten,
        InDoubt,
    }

    [Fact]
    public async Task Each_key_keeps_its_order_and_each_answer_is_true()
    {
        List<Outcome[]> outcomes = [];
        foreach (int[] together in Enumerable.Range(1, Seeds).Chunk(SeedsAtOnce))
            outcomes.AddRange(await Task.WhenAll(together.Select(RunAsync)));
        Assert.Equal(Enum.GetValues<Outcome>(), outcomes.SelectMany(one => one).Distinct().Order()); // The faults have had their effect.
    }

    private async Task<Outcome[]> RunAsync(int seed)
    {
        string[] topics = [$"seed-{seed}-a", $"seed-{seed}-b"];
        foreach (string topic in topics) await broker.Broker.CreateTopicAsync(topic, 2, ("cleanup.policy", "compact"));
        using FaultyNetwork network = new(broker.Broker.BootstrapServers);
        ConcurrentDictionary<int, Outcome> outcomes = [];
        await using (ChronikClient client = new($"{network.Address};Timeout=00:00:01"))
        {
            using CancellationTokenSource calm = new();
            Task sending = SendAsync(client, topics, new(seed), outcomes, calm.Token);
            await DisturbAsync(network, new(~seed));
            await calm.CancelAsync();
            await sending;
        }

        await network.DeliverLateAsync();
        Check(seed, await Task.WhenAll(topics.Select(topic => broker.OutputAsync($"consume {topic}"))), outcomes);
        return [.. outcomes.Values];
    }

    /// <summary>Times of scattered faults take turns with outages, which are longer than the client's timeout.</summary>
    private static async Task DisturbAsync(FaultyNetwork network, Random random)
    {
        Fate[] faults = [Fate.Dropped, Fate.Unanswered, Fate.Late, Fate.Repeated, Fate.Repeated];
        for (int round = 0; round < 4; round++)
        {
            Random scatter = new(random.Next());
            network.Decide = async request =>
            {
                (int chance, int delayMs, Fate fault) = Draw(scatter);
                if (chance < 2) await Task.Delay(delayMs);
                return chance is >= 90 and < 95 || (chance >= 95 && request.Api == ApiKey.Produce) ? fault : Fate.Passed;
            };
            for (int i = 0; i < 4; i++)
            {
                await Task.Delay(random.Next(300, 900));
                await network.DeliverLateAsync();
            }

            Fate ofWrites = random.GetItems([Fate.Late, Fate.Late, Fate.Unanswered], 1)[0];
            Fate ofOthers = random.GetItems([Fate.Passed, Fate.Dropped], 1)[0];
            network.Treat(request => request.Api == ApiKey.Produce ? ofWrites : ofOthers);
            await Task.Delay(random.Next(1_200, 2_600));
        }

        network.Treat(_ => Fate.Passed);
        await Task.Delay(2_000);

        (int Chance, int DelayMs, Fate Fault) Draw(Random source)
        {
            lock (source) return (source.Next(100), source.Next(4) == 0 ? 2_300 : source.Next(300), faults[source.Next(faults.Length)]);
        }
    }

    /// <summary>Values count the calls. A record without a key is refused by the topic, and takes its batch along at first.</summary>
    private static async Task SendAsync(
        ChronikClient client, string[] topics, Random random, ConcurrentDictionary<int, Outcome> outcomes, CancellationToken stop)
    {
        List<Task> sends = [];
        for (int number = 0; !stop.IsCancellationRequested; number++)
        {
            string? key = random.Next(40) == 0 ? null : $"{random.Next(5)}";
            int limitMs = random.Next(20) == 0 ? random.Next(500) : Timeout.Infinite;
            sends.Add(SendOneAsync(topics[random.Next(topics.Length)], key, number, limitMs));
            if (random.Next(3) == 0) await Task.Delay(random.Next(60), CancellationToken.None);
        }

        await Task.WhenAll(sends).WaitAsync(Eventually.Timeout, CancellationToken.None);

        async Task SendOneAsync(string topic, string? key, int number, int limitMs)
        {
            using CancellationTokenSource limit = new(limitMs);
            Task send = client.SendAsync(topic, $"{key} {number}", new() { Key = key }, limit.Token);
            outcomes[number] = await Record.ExceptionAsync(() => send) switch
            {
                null => Outcome.Written,
                ChronikException { MayBeWritten: false } => Outcome.NotWritten,
                ChronikException or OperationCanceledException => Outcome.InDoubt,
                Exception other => throw other,
            };
        }
    }

    private static void Check(int seed, string[] topics, ConcurrentDictionary<int, Outcome> outcomes)
    {
        HashSet<int> stored = [];
        foreach (string topic in topics)
        {
            Dictionary<string, int> last = [];
            foreach (string[] record in topic.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => line.Split(' ')))
            {
                int number = int.Parse(record[1], CultureInfo.InvariantCulture);
                int before = last.GetValueOrDefault(record[0], -1);
                Assert.True(number > before, $"seed {seed}: send {number} ({outcomes[number]}) is stored behind send {before}");
                last[record[0]] = number;
                stored.Add(number);
            }
        }

        foreach ((int number, Outcome outcome) in outcomes.Where(one => one.Value != Outcome.InDoubt))
            Assert.True(stored.Contains(number) == (outcome == Outcome.Written), $"seed {seed}: send {number} is not {outcome}");
    }
}
