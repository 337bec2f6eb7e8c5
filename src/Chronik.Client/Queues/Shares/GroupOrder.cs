using System.Globalization;
using Chronik.Metadata;
using Chronik.Model;
using static Chronik.Model.QueueKeys;

namespace Chronik.Client;

/// <summary>Makes sure that a share group keeps each key's order, for a worker with OrderByKey. Many workers may do this at once.</summary>
/// <remarks>The leaders keep the order: they hand out one record of a key at a time. So the worker only has to know that they do.</remarks>
internal sealed record GroupOrder(string Group)
{
    // With pauses from 1 s on, five attempts last 15 s. After so short an outage, a key's next record would pass a dead one.
    private const int Attempts = 10;

    private static readonly TimeSpan BrokerPatience = TimeSpan.FromSeconds(5);

    public bool MayChangeGroup { get; init; } = true;

    /// <summary>False if the application has its own limit of attempts.</summary>
    public bool AddsAttempts { get; init; } = true;

    /// <summary>For the commands in an error; null if it is unknown.</summary>
    public string? User { get; init; }

    /// <summary>How often a running worker reads the setting again.</summary>
    public TimeSpan CheckInterval { get; init; } = TimeSpan.FromSeconds(30);

    public string Command => CommandFor([(Ordering, ByKey)]);

    private SettingsOwner Settings => new(ConfigResourceKind.Group, Group);

    public static bool IsIn(IEnumerable<SettingRow> settings) => settings.Any(row => row is { Name: Ordering, Value: ByKey });

    /// <summary>Adds what the group lacks, and waits until the brokers know it.</summary>
    /// <exception cref="ClientException">The group cannot have order. The message has the cause, and the command to run.</exception>
    public async Task RequireAsync(KafkaCluster cluster, Action<string> warn)
    {
        IReadOnlyList<SettingRow> known = await ReadAsync(cluster);
        await RequirePossibleAsync(cluster, known);
        if (MayChangeGroup) await AddMissingAsync(cluster, known, warn);
        RetryTimeout retries = cluster.NewRetryTimeout();
        while (await FindUnawareBrokerAsync(cluster) is { } broker)
        {
            retries.ThrowIfExpired($"broker {broker} does not know yet that the group has {Ordering}={ByKey}");
            await Task.Delay(RetryTimeout.Backoff, cluster.Stop);
        }
    }

    /// <summary>Changes nothing.</summary>
    /// <exception cref="ClientException">The brokers, the group's setting or an option rule order out.</exception>
    public async Task RequirePossibleAsync(KafkaCluster cluster, IReadOnlyList<SettingRow> known)
    {
        if (IsIn(known)) return;
        if (known.FirstOrDefault(row => row.Name == Ordering) is not { } ordering)
            throw Refused($"the brokers do not know {Ordering}. Apache Kafka has no such setting, and an older Chronik needs an upgrade.");
        if (ordering.Source == Settings.OwnSource) throw Refused($"it has {Ordering}={ordering.Value}. To change that, run: {Command}");
        if (!MayChangeGroup) throw Refused($"it lacks {Ordering}, and ConfigureGroup is false. Run: {CommandFor(MissingIn(known))}");
    }

    /// <summary>The settings that the worker would add to a group.</summary>
    /// <param name="known">Empty for a group whose settings cannot be read.</param>
    public List<(string Name, string? Value)> MissingIn(IReadOnlyList<SettingRow> known, int attempts = Attempts)
    {
        SettingRow? limit = known.FirstOrDefault(row => row.Name == DeliveryLimit);
        bool hasEnough = int.TryParse(limit?.Value, CultureInfo.InvariantCulture, out int present) && present >= attempts;
        List<(string, string?)> missing = IsIn(known) ? [] : [(Ordering, ByKey)];
        if (AddsAttempts && limit?.Source != Settings.OwnSource && !hasEnough) missing.Add((DeliveryLimit, $"{attempts}"));
        return missing;
    }

    private async Task<IReadOnlyList<SettingRow>> ReadAsync(KafkaCluster cluster)
    {
        try
        {
            return await Settings.ReadAsync(cluster);
        }
        catch (ClientException e) when (e.Error == KafkaError.GroupAuthorizationFailed)
        {
            throw Refused($"this user may not read its settings. Let an administrator run: {GroupCommandLines.AllowReading(Group, User)}");
        }
    }

    private async Task AddMissingAsync(KafkaCluster cluster, IReadOnlyList<SettingRow> known, Action<string> warn)
    {
        for (int attempts = Attempts; MissingIn(known, attempts) is [_, ..] missing; attempts--)
        {
            try
            {
                await Settings.AlterAsync(cluster, missing);
                return;
            }
            catch (ClientException e) when (e.Error == KafkaError.InvalidConfig && missing.Exists(one => one.Name == DeliveryLimit))
            {
                // The broker's highest limit is lower. Reading it would need a permission on the cluster, so the next round tries less.
                if (attempts == 1) throw;
            }
            catch (ClientException e) when (e.Error == KafkaError.GroupAuthorizationFailed)
            {
                string advice = $"Let an administrator run: {CommandFor(missing)}";
                if (!IsIn(known)) throw Refused($"this user may not add {Ordering} ({e.Error}). {advice}");
                warn($"The group {Group} gives a job few attempts before its key goes on, and this user may not change that. {advice}");
                return;
            }
        }
    }

    // Any broker may lead a partition soon, and each reads the setting from its own copy of the metadata.
    private async Task<int?> FindUnawareBrokerAsync(KafkaCluster cluster)
    {
        IReadOnlyList<int> brokers = await cluster.BrokerIdsAsync();
        Task<bool?>[] answers = [.. brokers.Select(broker => AskAsync(cluster, broker))];
        await ((Task)Task.WhenAll(answers)).WaitAsync(BrokerPatience, cluster.Stop).Quietly();
        bool?[] knowsOrder = [.. answers.Select(answer => answer.IsCompletedSuccessfully ? answer.Result : null)];
        int unaware = Array.IndexOf(knowsOrder, false);
        if (unaware >= 0) return brokers[unaware];
        return knowsOrder.Contains(true) ? null : throw new ConnectionLostException(null, "no broker tells the group's settings");
    }

    /// <summary>Null if the broker does not answer. One broker that is away must not keep all workers from starting.</summary>
    private async Task<bool?> AskAsync(KafkaCluster cluster, int broker)
    {
        try
        {
            using ClientConnection connection = await cluster.OpenAsync(cluster.AddressOf(broker));
            return IsIn(await Settings.ReadAtAsync(connection));
        }
        catch (ClientException e) when (e.IsWrongLogin || e.Error == KafkaError.GroupAuthorizationFailed)
        {
            return false; // A broker with old metadata may not know this user's login or permission either.
        }
        catch (Exception e) when (e is ConnectionLostException or ClientException)
        {
            return null;
        }
    }

    private ClientException Refused(string cause) => new($"OrderByKey is set, but the group {Group} cannot keep order: {cause}");

    private string CommandFor(IEnumerable<(string Name, string? Value)> settings) => GroupCommandLines.Configure(Group, settings);
}
