using System.Diagnostics;
using Akka.Actor;
using Chronik.Client;
using Chronik.Protocol.Messages;
using Chronik.Server.Tests.Tls;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Chronik.Hosting.Tests;

[Trait("Tier", "2")]
public sealed class ChronikDutyTests(ChronikDutyCluster cluster) : DutyTests(cluster), IClassFixture<ChronikDutyCluster>;

/// <summary>Shows that the client and the broker do not share a mistake.</summary>
[Trait("Tier", "3")]
public sealed class KafkaDutyTests(KafkaDutyCluster cluster) : DutyTests(cluster), IClassFixture<KafkaDutyCluster>;

/// <summary>The duties of a Kafka client (docs/decisions/client.md). Each test runs all readers that have the duty.</summary>
public abstract class DutyTests(DutyCluster cluster) : IAsyncLifetime, IDisposable
{
    private static readonly Reader[] All = Enum.GetValues<Reader>();
    private static readonly Reader[] Following =
        [Reader.Command, Reader.CommandInGroup, Reader.Subscription, Reader.Source, Reader.Queue, Reader.Broadcast];

    private readonly string _topic = $"t{Guid.NewGuid():N}";
    private readonly CancellationTokenSource _stop = new();
    private readonly List<Reading> _started = [];

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await _stop.CancelAsync();
        await Eventually.TrueAsync(() => _started.All(one => one.Running.IsCompleted));
    }

    public void Dispose()
    {
        _stop.Dispose();
        GC.SuppressFinalize(this);
    }

    [Fact]
    public async Task Readers_get_all_codecs_large_batches_and_only_committed_transactions()
    {
        await cluster.CreateAsync(_topic, settings: new() { ["max.message.bytes"] = "4000000" });
        using IProducer<string, string> producer = cluster.NewProducer(new() { TransactionalId = _topic });
        producer.InitTransactions(Eventually.Timeout);
        foreach (string end in (string[])["aborted", "committed"])
        {
            producer.BeginTransaction();
            await producer.ProduceAsync(_topic, new() { Value = end });
            if (end == "aborted") producer.AbortTransaction();
            else producer.CommitTransaction();
        }

        foreach (CompressionType codec in Enum.GetValues<CompressionType>())
        {
            ProducerConfig config = new() { CompressionType = codec, MessageMaxBytes = 4_000_000, EnableIdempotence = true };
            await cluster.WriteAsync(_topic, 0, [$"{codec}".PadRight(3_000_000)], config);
        }

        await ExpectAsync(Start(All), ["committed", .. Enum.GetNames<CompressionType>()]);
    }

    [Fact]
    public async Task Readers_continue_after_deleted_records_and_the_journal_refuses_to()
    {
        await cluster.CreateAsync(_topic);
        await cluster.WriteAsync(_topic, 0, ["a", "b", "c"]);
        await cluster.RunAsync($"consume {_topic} -n 1 -g {_topic}-{Reader.CommandInGroup}");
        await cluster.Admin.DeleteRecordsAsync([new(_topic, 0, 2)]);
        await ExpectAsync(Start(All.Except([Reader.Journal])), ["c"]);
        await ExpectFailureAsync(Start([Reader.Journal]), "the offset 0 cannot be read");
    }

    [Fact]
    public async Task Readers_find_added_partitions()
    {
        Reading[] readings = await BeginAsync([.. Following, Reader.Console]);
        await cluster.Admin.CreatePartitionsAsync([new() { Topic = _topic, IncreaseTo = 2 }]);
        await Eventually.TrueAsync(async () => await Record.ExceptionAsync(() => cluster.WriteAsync(_topic, 1, ["new"])) is null);
        await ExpectAsync(readings, ["first", "new"]);
    }

    [Fact]
    public async Task A_member_that_returns_after_a_crash_gets_added_partitions()
    {
        await cluster.CreateAsync(_topic);
        await cluster.RunAsync($"consume {_topic} -g {_topic}"); // The group has a coordinator.
        using KafkaCluster connections = Connect();
        Assert.Single(await new GroupMember(connections, _topic, _topic, "pod-1").JoinAsync());
        await cluster.Admin.CreatePartitionsAsync([new() { Topic = _topic, IncreaseTo = 2 }]);
        await connections.TopicAsync(_topic, [1]);
        Assert.Equal(2, (await new GroupMember(connections, _topic, _topic, "pod-1").JoinAsync()).Length);
    }

    [Fact]
    public async Task A_backlog_does_not_starve_other_partitions()
    {
        await cluster.CreateAsync(_topic, partitions: 2);
        foreach (int partition in (int[])[0, 1])
            await cluster.WriteAsync(_topic, partition, Enumerable.Repeat($"{partition}".PadRight(300_000), 12));
        Reading[] readings = Start(Following);
        await AwaitAsync(readings, one => one.Values.Count == 24);

        // Answers of different leaders could arrive in any order.
        Assert.Single(cluster.Admin.GetMetadata(_topic, TimeSpan.FromSeconds(30)).Topics[0].Partitions.DistinctBy(one => one.Leader));
        Assert.All(readings, one => Assert.Equal(2, one.Values.Take(8).Distinct().Count()));
    }

    [Fact]
    public async Task A_quota_only_slows_readers_down()
    {
        Reading[] readings = await BeginAsync(All);
        string[] values = [.. Enumerable.Range(0, 15).Select(n => $"{n}")];
        await cluster.RunAsync("quota set --default-user consumer_byte_rate=20kB");
        try
        {
            Stopwatch time = Stopwatch.StartNew();
            await cluster.WriteAsync(_topic, 0, values.Select(value => value.PadRight(20_000)));

            // Kafka empties a throttled answer after it has locked its records. They come when their locks end, behind later ones.
            Reading[] unordered = [.. readings.Where(one => one.Reader == Reader.Queue && cluster is KafkaDutyCluster)];
            await ExpectAsync([.. readings.Except(unordered)], ["first", .. values]);
            await AwaitAsync(unordered, one => one.Values.Count > values.Length);
            Assert.All(unordered, one => Assert.Equal(values.Append("first").Order(), one.Values.Order()));
            Assert.True(time.Elapsed > TimeSpan.FromSeconds(2), "The quota has had no effect.");
        }
        finally
        {
            await cluster.RunAsync("quota set --default-user consumer_byte_rate=1GB");
        }
    }

    [Fact]
    public async Task Connections_outlast_their_first_login()
    {
        Reading[] readings = await BeginAsync(All);
        using KafkaCluster connections = Connect();
        ClientConnection idle = await connections.AnyBrokerAsync();
        await Task.Delay(DutyCluster.LoginMs + 500);
        Assert.NotEmpty((await idle.AskAsync(new MetadataRequest(), version: 7)).Brokers); // Readers would hide a new connection.
        await cluster.WriteAsync(_topic, 0, ["second"]);
        await ExpectAsync(readings, ["first", "second"]);
    }

    [Fact]
    public async Task Readers_follow_a_new_leader()
    {
        Reading[] readings = await BeginAsync(All, cluster.Replicas);
        await cluster.LoseLeaderAsync(_topic, async () =>
        {
            await cluster.WriteAsync(_topic, 0, ["second"]);
            await ExpectAsync(readings, ["first", "second"]);
        });
    }

    [Fact]
    public async Task No_reader_skips_records_of_a_topic_that_is_created_again()
    {
        Reading[] applications = await BeginAsync([Reader.Subscription, Reader.Source, Reader.Queue]);
        Reading[] others = Start([Reader.Command, Reader.CommandInGroup, Reader.Broadcast, Reader.Letters, Reader.Journal]);
        await ExpectAsync(others, ["first"]);
        await cluster.Admin.DeleteTopicsAsync([_topic]);
        await cluster.CreateAsync(_topic);
        await cluster.WriteAsync(_topic, 0, ["a", "b"]);
        await ExpectAsync(applications, ["first", "a", "b"]);
        await ExpectFailureAsync(others, "no such topic|created again");
    }

    [Fact]
    public async Task A_missing_permission_ends_readers_with_its_cause()
    {
        Reading[] readings = await BeginAsync(All);
        ResourcePattern topic = new() { Type = ResourceType.Topic, Name = _topic, ResourcePatternType = ResourcePatternType.Literal };
        AccessControlEntry onlyLooks =
            new() { Principal = "User:*", Host = "*", Operation = AclOperation.Describe, PermissionType = AclPermissionType.Allow };
        await cluster.Admin.CreateAclsAsync([new() { Pattern = topic, Entry = onlyLooks }]);
        await AwaitAsync([readings[0]], one => one.Running.IsCompleted);
        await cluster.WriteAsync(_topic, 0, ["second", "third"]); // The console fetches only if there are records.
        await ExpectFailureAsync(readings, "TopicAuthorizationFailed");
    }

    [Fact]
    public async Task A_wrong_password_or_an_unknown_authority_ends_readers_with_its_cause()
    {
        using TestAuthority other = new("other");
        await ExpectFailureAsync(Start(All, o => o.Password = "guess"), "refuses the login");
        await ExpectFailureAsync(Start(All, o => o.CaPem = other.Root), "is not trusted");
    }

    [Fact]
    public async Task A_job_that_outlasts_its_lock_and_its_login_runs_once_although_another_member_waits()
    {
        string group = $"{_topic}-{Reader.Queue}";
        await cluster.CreateAsync(_topic);
        await cluster.RunAsync($"group config {group} share.record.lock.duration.ms={DutyCluster.LockMs}");
        await cluster.WriteAsync(_topic, 0, ["long"]);
        (int begun, int ended) = (0, 0);
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        for (int member = 0; member < 2; member++)
        {
            builder.Services.AddChronikQueue<string>(cluster.Servers, _topic, group, async (_, _, stop) =>
            {
                Interlocked.Increment(ref begun);
                await Task.Delay(DutyCluster.LoginMs + DutyCluster.LockMs, stop);
                Interlocked.Increment(ref ended);
            }, o => cluster.LogIn(DutyCluster.WithoutLetters(o)));
        }

        using IHost host = builder.Build();
        await host.StartAsync();
        await Eventually.TrueAsync(() => ended > 0);
        await host.StopAsync();
        Assert.Equal(1, begun);
        await cluster.WriteAsync(_topic, 0, ["next"]);
        using MemoryStream rest = new();
        await cluster.RunAsync($"consume {_topic} --share-group {group}", output: rest);
        Assert.Equal("next\n"u8.ToArray(), rest.ToArray());
    }

    [Fact]
    public async Task A_busy_member_leaves_the_jobs_of_all_leaders_to_others()
    {
        string group = $"{_topic}-{Reader.Queue}";
        await cluster.CreateAsync(_topic);
        await cluster.Admin.CreatePartitionsAsync([new() { Topic = _topic, IncreaseTo = 2, ReplicaAssignments = [[2]] }]);
        await cluster.RunAsync($"consume {_topic} --share-group {group}"); // Both leaders have loaded the group.
        foreach (int partition in (int[])[0, 1]) await cluster.WriteAsync(_topic, partition, ["job"]);
        for (int run = 0; run < 2; run++)
        {
            TaskCompletionSource<int?> delivery = new(TaskCreationOptions.RunContinuationsAsynchronously);
            HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
            builder.Services.AddChronikQueue<string>(cluster.Servers, _topic, group, async (job, services, stop) =>
            {
                await Task.Delay(1500, stop);
                delivery.SetResult(job.DeliveryCount);
                services.GetRequiredService<IHostApplicationLifetime>().StopApplication();
            }, o => cluster.LogIn(DutyCluster.WithoutLetters(o)));
            await builder.Build().RunAsync(_stop.Token).WaitAsync(Eventually.Timeout);
            Assert.Equal(1, await delivery.Task);
        }
    }

    [Fact]
    public async Task A_producer_compresses_and_puts_keys_where_librdkafka_does()
    {
        await cluster.CreateAsync(_topic, partitions: 7, settings: new() { ["max.message.bytes"] = "20000" });
        await using RemoteApp app = await RemoteApp.StartAsync(akka => akka.WithRemoteChronik(cluster.Servers, o => cluster.LogIn(o)));
        using IProducer<string, string> judge = cluster.NewProducer();
        foreach (string codec in (string[])["gzip", "snappy", "lz4", "zstd"])
        {
            ChronikProducerOptions options = new() { Compression = codec, Partitioner = "consistent_random" };
            IActorRef producer = app.System.ActorOf(ChronikProducer<string>.Props(_topic, options));
            foreach (string key in Enumerable.Range(0, 5).Select(n => $"{codec}-ä{n}"))
            {
                int expected = (await judge.ProduceAsync(_topic, new() { Key = key })).Partition;
                Produce<string> large = new(key, new string('x', 100_000));
                Assert.Equal(expected, (await producer.Ask<Produced>(large, Eventually.Timeout)).Partition);
            }
        }
    }

    [Fact]
    public async Task A_refused_record_fails_only_itself()
    {
        await cluster.CreateAsync(_topic, settings: new() { ["cleanup.policy"] = "compact" });
        await using RemoteApp app = await RemoteApp.StartAsync(akka => akka.WithRemoteChronik(cluster.Servers, o => cluster.LogIn(o)));
        IActorRef producer = app.System.ActorOf(ChronikProducer<string>.Props(_topic));
        int[] keyless = [0, 17, 18, 60];
        Task<Produced>[] writes =
        [
            .. Enumerable.Range(0, 100)
                .Select(n => producer.Ask<Produced>(new Produce<string>(keyless.Contains(n) ? null : $"{n}", "tea"), Eventually.Timeout)),
        ];
        await Assert.ThrowsAsync<InvalidOperationException>(() => Task.WhenAll(writes));
        Assert.Equal(keyless, Enumerable.Range(0, 100).Where(n => writes[n].IsFaulted));
        Assert.Equal(Enumerable.Range(0, 96), (await Task.WhenAll(writes.Where(one => !one.IsFaulted))).Select(one => (int)one.Offset));
    }

    private static async Task AwaitAsync(Reading[] readings, Func<Reading, bool> isDone)
    {
        foreach (Reading reading in readings)
        {
            await Eventually.GetAsync(() => Task.FromResult(reading), one => isDone(one) || one.Running.IsCompleted);
            Assert.True(isDone(reading), $"{reading}");
        }
    }

    private static async Task ExpectAsync(Reading[] readings, string[] values)
    {
        await AwaitAsync(readings, one => one.Values.Count >= values.Length);
        Assert.All(readings, one => Assert.Equal(values, one.Values));
    }

    private static async Task ExpectFailureAsync(Reading[] readings, string cause)
    {
        await AwaitAsync(readings, one => one.Running.IsFaulted);
        Assert.All(readings, one => Assert.Matches(cause, one.Running.Exception!.Message));
    }

    private KafkaCluster Connect()
    {
        RemoteChronikOptions options = new();
        cluster.LogIn(options);
        return new KafkaCluster(new ExternalDialer(cluster.Servers, options), Eventually.Timeout, _stop.Token);
    }

    private Reading[] Start(IEnumerable<Reader> readers, Action<RemoteChronikOptions>? change = null)
    {
        Reading[] readings = [.. readers.Select(reader => new Reading(reader, cluster, _topic, change, _stop.Token))];
        _started.AddRange(readings);
        return readings;
    }

    /// <summary>Returns readers that have read the record "first" of a new topic.</summary>
    private async Task<Reading[]> BeginAsync(Reader[] readers, int[]? replicas = null)
    {
        await cluster.CreateAsync(_topic, replicas: replicas);
        await cluster.WriteAsync(_topic, 0, ["first"]);
        Reading[] readings = Start(readers);
        await ExpectAsync(readings, ["first"]);
        return readings;
    }
}
