using System.Globalization;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Client;

/// <summary>What a member knows of its group's settings. It needs no permission to read them: then it assumes the defaults.</summary>
internal sealed class KnownGroupSettings(ShareOptions options, Action<string> warn)
{
    private const int DefaultDeliveryLimit = 5;

    private static readonly TimeSpan MaxAge = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(10);

    private readonly SettingsOwner _group = new(ConfigResourceKind.Group, options.Group);
    private volatile IReadOnlyList<SettingRow>? _rows;
    private Deadline _nextRead;
    private bool _mayAddIsolation = options.AddsIsolation;
    private int _hasWarned;

    public int DeliveryLimit =>
        int.TryParse(Find(QueueKeys.DeliveryLimit)?.Value, CultureInfo.InvariantCulture, out int limit) ? limit : DefaultDeliveryLimit;

    private bool HasChosenIsolation =>
        Find(QueueKeys.Isolation) is { } isolation && (isolation.Source == _group.OwnSource || isolation.Value == QueueKeys.ReadCommitted);

    /// <summary>Reads the settings if they are old. Never fails. Calls must not overlap.</summary>
    public async Task RefreshAsync(KafkaCluster cluster)
    {
        if (!_nextRead.HasPassed) return;
        try
        {
            _rows = await _group.ReadAsync(cluster);
            if (_mayAddIsolation && Find(QueueKeys.Isolation) is not null && !HasChosenIsolation) await AddIsolationAsync(cluster);
            _mayAddIsolation = false;
            _nextRead = Deadline.In(MaxAge);
        }
        catch (Exception e)
        {
            _nextRead = e.IsRetriable() ? Deadline.In(RetryPause) : Deadline.Never; // Each refusal would be in the broker's log.
        }

        cluster.ChangeBroker(); // Closes the connection, which would be idle until the next time.
    }

    /// <summary>The member has got a record of a transaction. Warns once, unless the group has chosen its isolation. Thread-safe.</summary>
    public void OnTransactionalRecord()
    {
        if (HasChosenIsolation || Interlocked.Exchange(ref _hasWarned, 1) == 1) return;
        warn($"{options.Topic} has records of transactions. The group {options.Group} also gets the aborted ones, "
            + $"{(Find(QueueKeys.Isolation) is null ? "if" : "because")} it has no {QueueKeys.Isolation}. "
            + $"To skip them, run: {GroupIsolation.CommandFor(options.Group)}");
    }

    // Most topics have no transactions, so the warning about a refusal waits for the first one.
    private async Task AddIsolationAsync(KafkaCluster cluster)
    {
        if (await GroupIsolation.TryAddAsync(cluster, _group) == KafkaError.None) _rows = await _group.ReadAtCoordinatorAsync(cluster);
    }

    private SettingRow? Find(string name) => _rows?.FirstOrDefault(row => row.Name == name);
}
