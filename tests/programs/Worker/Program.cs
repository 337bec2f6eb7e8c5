using System.Text.Json.Serialization;
using System.Threading.Channels;
using Chronik.Client;
using Chronik.Server.Configuration;

HostApplicationBuilder builder = Host.CreateApplicationBuilder(args);
builder.Logging.AddConsole(console => console.LogToStandardErrorThreshold = LogLevel.Trace);
Channel<Mail> handled = Channel.CreateUnbounded<Mail>();
builder.Services.AddSingleton(handled.Writer);
ChronikClientBuilder chronik = builder
    .AddChronikClient("chronik", options =>
    {
        options.Json.TypeInfoResolver = WorkerJson.Default;
        options.Topics["mails"] = 1;
        options.Topics["accounts"] = 1;
        options.TopicSettings["accounts"] = new() { ["key.index"] = "versions" };
    })
    .AddQueue<Mail, Forwarder<Mail>>("mails", "mailers")
    .AddBroadcast<Account, Balances>("accounts")
    .ValidateType<Account>();
if (builder.Configuration["parcels"] is { } parcels)
{
    builder.Services.AddSingleton(Channel.CreateUnbounded<Parcel>().Writer);
    chronik.AddQueue<Parcel, Forwarder<Parcel>>(parcels, "carriers");
}

using IHost host = builder.Build();
try
{
    await host.StartAsync();
}
catch (ChronikStartException e)
{
    Console.WriteLine($"no start: {e.Message}");
    return;
}

// The long text makes compression worthwhile.
string connection = builder.Configuration.GetConnectionString("chronik")!;
foreach (string codec in (string[])["none", "gzip", "snappy", "lz4", "zstd"])
{
    await using ChronikClient sender = new(
        $"{connection};Compression={codec}", options => options.Json.TypeInfoResolver = WorkerJson.Default);
    RecordPosition position = await sender.SendAsync("mails", new Mail(codec, new string('x', 5000)));
    Mail mail = await handled.Reader.ReadAsync();
    Console.WriteLine($"mail {position.Offset}: {mail.Subject}, {mail.Text.Length} characters");
}

IChronikClient client = host.Services.GetRequiredService<IChronikClient>();
await client.PutAsync("accounts", "anna", new Account { Owner = "Anna", Balance = 3 }, expectedVersion: 0);
try
{
    await client.PutAsync("accounts", "anna", new Account { Owner = "Anna", Balance = 4 }, expectedVersion: 0);
}
catch (VersionConflictException e)
{
    Console.WriteLine($"conflict: expected {e.ExpectedVersion}, actual {e.ActualVersion}");
}

Versioned<Account>? account = await client.GetAsync<Account>("accounts", "anna");
Console.WriteLine($"version {account?.Version}: {account?.Value.Owner} has {account?.Value.Balance}");
await host.Services.GetRequiredService<IBroadcasts>().CatchUpAsync("accounts");
Console.WriteLine($"broadcast: {host.Services.GetRequiredService<Balances>().Last}");
await host.StopAsync();

internal sealed record Mail(string Subject, string Text);

/// <summary>The JSON context lacks this type on purpose.</summary>
internal sealed record Parcel(int Grams);

internal sealed class Account
{
    public required string Owner { get; init; }

    public required int Balance { get; init; }
}

internal sealed class Forwarder<T>(ChannelWriter<T> handled) : IJobHandler<T>
{
    public async Task HandleAsync(Job<T> job, CancellationToken cancellationToken) =>
        await handled.WriteAsync(job.Value, cancellationToken);
}

internal sealed class Balances : IJobHandler<Account>
{
    public int Last { get; private set; }

    public Task HandleAsync(Job<Account> job, CancellationToken cancellationToken)
    {
        Last = job.Value.Balance;
        return Task.CompletedTask;
    }
}

[JsonSerializable(typeof(Mail))]
[JsonSerializable(typeof(Account))]
internal sealed partial class WorkerJson : JsonSerializerContext;
