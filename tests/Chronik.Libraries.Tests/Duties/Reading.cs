using System.Collections.Concurrent;
using System.IO.Pipelines;
using System.Text;
using Akka.Actor;
using Chronik.Admin;
using Chronik.Client;
using Chronik.Journal;
using Chronik.Protocol.RecordBatches;
using Chronik.WebConsole;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Chronik.Hosting.Tests;

/// <summary>The users of the client that read records.</summary>
internal enum Reader
{
    Command,
    CommandInGroup,
    Subscription,
    Source,
    Queue,
    Broadcast,
    Console,

    /// <summary>Also reads the waiting records of schedules. Here it reads the first partition.</summary>
    Letters,

    /// <summary>The scan behind all queries. The journal itself needs reads by key, which Kafka lacks.</summary>
    Journal,
}

/// <summary>A reader that follows a topic from its start. It has its own user and group.</summary>
internal sealed class Reading
{
    private readonly DutyCluster _cluster;
    private readonly string _topic;
    private readonly Action<RemoteChronikOptions> _logIn;
    private readonly RemoteChronikOptions _login = new();
    private readonly CancellationToken _stop;

    public Reading(Reader reader, DutyCluster cluster, string topic, Action<RemoteChronikOptions>? change, CancellationToken stop)
    {
        (Reader, _cluster, _topic, _stop) = (reader, cluster, topic, stop);
        _logIn = options => cluster.LogIn(options, $"{reader}");
        _logIn += change;
        _logIn(_login);
        Running = Task.Run(() => reader switch
        {
            Reader.Command => ConsumeAsync($"consume {topic} -f"),
            Reader.CommandInGroup => ConsumeAsync($"consume {topic} -f -g {Group}"),
            Reader.Subscription or Reader.Source => SubscribeAsync(),
            Reader.Queue => WorkAsync(),
            Reader.Broadcast => ReadBroadcastAsync(),
            Reader.Console => SearchAsync(),
            Reader.Letters => ReadRangesAsync(),
            _ => ScanAsync(),
        }, stop);
    }

    public Reader Reader { get; }

    public Task Running { get; }

    /// <summary>The values, without trailing spaces.</summary>
    public ConcurrentQueue<string> Values { get; } = new();

    private string Group => $"{_topic}-{Reader}";

    public override string ToString() => $"{Reader}: {string.Join(',', Values)} {Running.Exception?.InnerException}";

    private static string TextOf(in RecordView record) => Encoding.UTF8.GetString(record.Value);

    private void Add(string? value) => Values.Enqueue(value!.TrimEnd());

    private KafkaCluster Connect() => new(new ExternalDialer(_cluster.Servers, _login), Eventually.Timeout, _stop);

    private async Task ConsumeAsync(string command)
    {
        Pipe output = new(new PipeOptions(pauseWriterThreshold: 0));
        using StreamReader lines = new(output.Reader.AsStream());
        Task running = _cluster.RunAsync(command, _login, output.Writer.AsStream(), _stop);
        _ = running.ContinueWith(_ => output.Writer.Complete(), TaskScheduler.Default);
        while (await lines.ReadLineAsync() is { } line) Add(line);
        await running;
    }

    private async Task SubscribeAsync()
    {
        await using RemoteApp app = await RemoteApp.StartAsync(akka => akka.WithRemoteChronik(_cluster.Servers, _logIn));
        if (Reader == Reader.Source)
        {
            await ChronikSource.Create<string>(_topic, Group).RunForeach(one =>
            {
                Add(one.Record.Value);
                one.Ack();
            }, app.System).WaitAsync(_stop);
            return;
        }

        TaskCompletionSource failed = new(TaskCreationOptions.RunContinuationsAsynchronously);
        app.System.ActorOf(Props.Create(() => new Subscriber(this, failed)));
        await failed.Task.WaitAsync(_stop);
    }

    private async Task WorkAsync()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Services.AddChronikQueue<string>(
            _cluster.Servers, _topic, Group, (job, _, stop) => Task.Run(() => Add(job.Value), stop),
            o => _logIn(DutyCluster.WithoutLetters(o)));
        IHost host = builder.Build();
        BackgroundService queue = (BackgroundService)host.Services.GetRequiredService<IHostedService>();
        await host.RunAsync(_stop);
        await queue.ExecuteTask!;
    }

    private async Task ReadBroadcastAsync()
    {
        await using ChronikClient client = new(
            _cluster.Servers, o => (o.User, o.Password, o.Tls, o.CaPem) = (_login.User, _login.Password, _login.Tls, _login.CaPem));
        await client.ProcessBroadcastAsync<string>(_topic, (job, stop) => Task.Run(() => Add(job.Value), stop), cancellationToken: _stop);
    }

    // As the console's live view: each search continues at the bookmark of the last one.
    private async Task SearchAsync()
    {
        using KafkaCluster cluster = Connect();
        for (string from = "start"; ; await Task.Delay(200, _stop))
        {
            SearchRequest request = new(_topic, from, "end", Partition: null, new ExplainedFilter(""), new Viewer());
            RecordSearch search = new(cluster, request, new SearchLimits(1, long.MaxValue, Eventually.Timeout));
            await search.PrepareAsync();
            await foreach (SearchLine line in search.RunAsync())
            {
                if (line.Record?.Line is { } value) Add(Encoding.UTF8.GetString(value));
                if (line.Progress is { Ended: "error" } failed) throw new InvalidOperationException(failed.Why);
                if (line.Progress is { Unavailable: [] } progress) from = progress.Next;
            }
        }
    }

    private async Task ReadRangesAsync()
    {
        using KafkaCluster cluster = Connect();
        PartitionReader<(long, string)> reader = new(cluster, _topic, 0, (_, in _, in record) => (record.Offset.Value + 1, TextOf(record)));
        for (long from = 0; ;)
        {
            await foreach ((long next, string value) in reader.ReadRangeAsync(from, long.MaxValue).SelectMany(page => page))
            {
                from = next;
                Add(value);
            }
        }
    }

    private async Task ScanAsync()
    {
        JournalDialer dialer = new(() => new ExternalCluster(_cluster.Servers, _login));
        using TopicClient client = new(dialer, _topic, Eventually.Timeout, _stop);
        for (long from = 0; ;)
        {
            (List<string> values, from) = TopicClient.Select(await client.FetchAsync(from), long.MaxValue, TextOf);
            foreach (string value in values) Add(value);
        }
    }

    private sealed class Viewer : IRecordViewer
    {
        public ShownRecord Show(int partition, in RecordBatchView batch, in RecordView record, bool isHidden, long stable) =>
            new(partition, record.Offset.Value, record.Timestamp) { Line = isHidden ? null : record.Value.ToArray() };
    }

    private sealed class Subscriber : ReceiveActor
    {
        public Subscriber(Reading reading, TaskCompletionSource failed)
        {
            Context.ActorOf(ChronikSubscription.Props<string>(reading._topic, reading.Group));
            Receive<SubscriptionFailed>(failure => failed.TrySetException(failure.Cause));
            Receive<Received<string>>(record =>
            {
                reading.Add(record.Value);
                Sender.Tell(record.Ack);
            });
        }
    }
}
