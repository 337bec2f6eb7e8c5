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
    private volatile QueueProblem? _orderProblem;
    private Deadline _nextRead;
    private int _hasWarned;

    public int DeliveryLimit =>
        int.TryParse(Find(QueueKeys.DeliveryLimit)?.Value, CultureInfo.InvariantCulture, out int limit) ? limit : DefaultDeliveryLimit;

    /// <summary>True if the group keeps each key's order, also if only an operator has asked for that.</summary>
    public bool IsOrdered { get; private set; } = options.Order is not null;

    /// <summary>Null unless the application relies on order, and the group may have lost it since the start.</summary>
    public QueueProblem? OrderProblem => _orderProblem;

    private bool HasChosenIsolation =>
        Find(QueueKeys.Isolation) is { } isolation && (isolation.Source == _group.OwnSource || isolation.Value == QueueKeys.ReadCommitted);

    /// <summary>Reads the settings if they are old. Never fails. Calls must not overlap.</summary>
    public async Task RefreshAsync(KafkaCluster cluster)
    {
        if (!_nextRead.HasPassed) return;
        try
        {
            _rows = await _group.ReadAsync(cluster);
            IsOrdered = GroupOrder.IsIn(_rows);
            NoteOrder(IsOrdered ? null : $"the group no longer has {QueueKeys.Ordering}={QueueKeys.ByKey}. Run: {options.Order?.Command}");
            _nextRead = Deadline.In(options.Order?.CheckInterval ?? MaxAge);
        }
        catch (Exception e) when (options.Order is { } order && !e.IsRetriable() && !cluster.Stop.IsCancellationRequested)
        {
            NoteOrder($"the group's settings cannot be read: {e.Message}");
            _nextRead = Deadline.In(order.CheckInterval);
        }
        catch (Exception e)
        {
            _nextRead = e.IsRetriable() ? Deadline.In(RetryPause) : Deadline.Never; // Each refusal would be in the broker's log.
        }

        cluster.ChangeBroker(); // Closes the connection, which would be idle until the next time.
    }

    /// <summary>The member has got a record of a transaction. Warns once, if nobody has chosen an isolation. Thread-safe.</summary>
    public void OnTransactionalRecord()
    {
        if (options.ConfiguresGroup || HasChosenIsolation || Interlocked.Exchange(ref _hasWarned, 1) == 1) return;
        warn($"{options.Topic} has records of transactions. The group {options.Group} also gets the aborted ones, "
            + $"{(Find(QueueKeys.Isolation) is null ? "if" : "because")} it has no {QueueKeys.Isolation}. "
            + $"To skip them, run: {GroupCommandLines.Configure(options.Group, [(QueueKeys.Isolation, QueueKeys.ReadCommitted)])}");
    }

    // The jobs go on, because an operator may have ended the order on purpose.
    private void NoteOrder(string? doubt)
    {
        if (options.Order is null) return;
        QueueProblem? problem = doubt is null
            ? null
            : new($"OrderByKey is set, but jobs of {options.Topic} may run out of order in {options.Group}: {doubt}", IsStopped: false);
        if (problem is not null && problem != _orderProblem) warn(problem.Cause);
        _orderProblem = problem;
    }

    private SettingRow? Find(string name) => _rows?.FirstOrDefault(row => row.Name == name);
}
