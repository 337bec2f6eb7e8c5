using System.Globalization;
using System.Text.Json;
using Chronik.Applications;
using Chronik.Client;
using Confluent.Kafka;

const string Help = """
    usage: applications [--ca FILE] HOST:PORT PID...
    Give the process of each broker. Topics get one partition, with a replica on each broker.
    Each line of the input is "LOAD SECONDS", and is answered with a line of JSON. The loads:
      await-N        N tasks that each await ProduceAsync, with linger.ms=0
      linger-N       the same with the default of linger.ms
      send-N         N tasks that each await SendAsync of Chronik.Client
      codec-NAME     full batches with none, gzip, snappy, lz4 or zstd
      burst-NAME     the same with Chronik.Client
      backlog        a new consumer reads the six partitions of the existing topic backlog
      broadcast      the same with Chronik.Client
      commits        a consumer that commits after each record
      transactions   one transaction after the other
      KIND-KEYS-MS   jobs of MS milliseconds with KEYS keys, for a queue (unordered, ordered, failing) or a consumer group (group)

    usage: applications steady HOST:PORT,... TOPIC PARTITIONS GROUP BROKER JOBS_AT_ONCE
    Writes and reads with Chronik.Client until it is killed, for illness.py. BROKER is chronik or kafka.

    usage: applications asking HOST:PORT,... TOPIC GROUP
    Prints each job of an ordered queue, and reads "ok" or a failure, until it is killed. For the tests.
    """;

if (args is ["steady", string servers, string topicName, string partitions, string group, string broker, string jobs])
{
    // Kafka lacks a setting that the worker would add to its group.
    QueueOptions queue = new() { ConfigureGroup = broker != "kafka", MaxConcurrency = TasksOf(jobs) };
    await SteadyClient.RunAsync(servers, topicName, int.Parse(partitions, CultureInfo.InvariantCulture), group, queue);
    return 1;
}

if (args is ["asking", string brokerList, string queueTopic, string queueGroup])
{
    await AskingWorker.RunAsync(brokerList, queueTopic, queueGroup);
    return 1;
}

string? caFile = null;
if (args is ["--ca", string file, .. string[] rest]) (caFile, args) = (file, rest);
if (args.Length < 2)
{
    Console.Error.WriteLine(Help);
    return 2;
}

// The loads live on between their turns, so that no turn pays for compiling, connecting or joining a group.
Dictionary<string, ILoad> loads = [];
try
{
    Brokers brokers = new(args[0], [.. args[1..].Select(pid => int.Parse(pid, CultureInfo.InvariantCulture))], caFile);
    while (Console.ReadLine() is { } line)
    {
        if (line.Split(' ') is not [string name, string seconds]) throw new FormatException($"'{line}' is not LOAD SECONDS");
        TimeSpan duration = TimeSpan.FromSeconds(double.Parse(seconds, CultureInfo.InvariantCulture));
        if (!loads.TryGetValue(name, out ILoad? load)) loads[name] = load = await CreateAsync(name, brokers);
        Console.WriteLine(JsonSerializer.Serialize(await load.RunAsync(new Turn(brokers, duration))));
    }

    return 0;
}
catch (Exception e) when (e is KafkaException or ChronikException or InvalidDataException or FormatException)
{
    Console.Error.WriteLine($"applications: {e.Message}");
    return 1;
}
finally
{
    foreach (ILoad load in loads.Values) load.Dispose();
}

static async Task<ILoad> CreateAsync(string name, Brokers brokers) => name is "backlog" or "broadcast"
    ? new Backlog(new Topic(brokers, "backlog"), withOurClient: name == "broadcast")
    : Create(name, await Topic.CreateAsync(brokers, brokers.CaFile is null ? name : $"tls-{name}"));

static ILoad Create(string name, Topic topic) => name.Split('-') switch
{
    ["await", string count] => new AwaitedWrites(topic, TasksOf(count), new() { LingerMs = 0 }),
    ["linger", string count] => new AwaitedWrites(topic, TasksOf(count), new()),
    ["send", string count] => new AwaitedSends(topic, TasksOf(count)),
    ["codec", string text] when Enum.TryParse(text, ignoreCase: true, out CompressionType codec) => new FullBatches(topic, codec),
    ["burst", string codec] => new BurstSends(topic, codec),
    ["commits"] => new Commits(topic),
    ["transactions"] => new Transactions(topic),
    [string text, string keys, string ms] when Enum.TryParse(text, ignoreCase: true, out WorkerKind kind) =>
        new KeyedJobs(topic, kind, TasksOf(keys), int.Parse(ms, CultureInfo.InvariantCulture)),
    _ => throw new FormatException($"unknown load {name}"),
};

static int TasksOf(string count) =>
    int.TryParse(count, out int tasks) && tasks > 0 ? tasks : throw new FormatException($"'{count}' is not a number of tasks");
