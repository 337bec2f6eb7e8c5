using Accounts;
using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Cluster.Sharding;
using Akka.Hosting;
using Akka.Remote.Hosting;
using Chronik.Hosting;
using Chronik.Journal;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

HostApplicationBuilder builder = Host.CreateApplicationBuilder(args);
if (!int.TryParse(builder.Configuration["node"], out int node) || node is < 1 or > 3)
{
    Console.Error.WriteLine("Start this program three times: with --node 1, --node 2 and --node 3.");
    return 2;
}

// The actors and the brokers form two clusters, each with its own ports.
string[] actorPorts = (builder.Configuration["actor-ports"] ?? "4051,4052,4053").Split(',');
string[] brokerPorts = (builder.Configuration["broker-ports"] ?? "2551,2552,2553").Split(',');

builder.Logging.SetMinimumLevel(LogLevel.Error);
builder.Services.AddAkka("bank", akka => akka
    .ConfigureLoggers(loggers => loggers.ClearLoggers().AddLoggerFactory())
    .WithChronik(o =>
    {
        o.NodeId = node;
        o.Port = 0; // For Kafka clients: 0 takes a free port.
        o.Data = $"data/accounts-{node}";
        o.ClusterAddress = $"127.0.0.1:{brokerPorts[node - 1]}";
        foreach (string port in brokerPorts) o.Seeds.Add($"127.0.0.1:{port}");
    })
    .WithChronikJournal("bank")
    .WithRemoting("127.0.0.1", int.Parse(actorPorts[node - 1]))
    .WithClustering(new ClusterOptions { SeedNodes = [.. actorPorts.Select(port => $"akka.tcp://bank@127.0.0.1:{port}")] })
    .AddHocon("akka.cluster.split-brain-resolver.stable-after = 7s", HoconAddMode.Prepend) // The default of 20 s suits larger clusters.
    .WithShardRegion<Account>(
        "accounts",
        id => Props.Create(() => new Account(id)),
        HashCodeMessageExtractor.Create(maxNumberOfShards: 30, message => (message as AccountCommand)?.AccountId),
        new ShardOptions { StateStoreMode = StateStoreMode.DData })
    .WithActors((system, _) => new Ledger().Start(system)));
using IHost app = builder.Build();
await app.StartAsync();

Teller teller = new(app.Services.GetRequiredService<IRequiredActor<Account>>().ActorRef);
Console.WriteLine(Teller.Help);
while (Console.ReadLine() is { Length: > 0 } line) Console.WriteLine(await teller.AnswerAsync(line));
await app.StopAsync();
return 0;
