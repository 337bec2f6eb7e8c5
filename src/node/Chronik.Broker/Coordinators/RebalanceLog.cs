using Akka.Event;
using Chronik.Groups;
using Chronik.Model;

namespace Chronik.Broker.Coordinators;

/// <summary>Logs the rebalances of one coordinator's groups, a few lines a minute.</summary>
/// <remarks>
/// Other limited logs leave out a line whose subject they have just logged. A group's second rebalance is news, with its own member and
/// cause, so this log limits only the number of lines.
/// </remarks>
internal sealed class RebalanceLog(ILoggingAdapter log)
{
    private const long PeriodMs = 60_000;
    private const int LinesMax = 5;

    private long _periodBeganMs;
    private int _lines;
    private int _skipped;
    private bool _hasWarned; // A storm has a line of its own, so that ordinary rebalances cannot hide it.

    public void Write(string groupId, RebalanceEvent change)
    {
        if (Math.Abs(change.AtMs - _periodBeganMs) >= PeriodMs)
        {
            _periodBeganMs = change.AtMs;
            _lines = 0;
            _hasWarned = false;
        }

        if (change.Repeats >= RebalanceHistory.StormRepeats && !_hasWarned)
        {
            _hasWarned = true;
            log.Warning("group {0} rebalances again and again: {1}", ClientText.Clean(groupId), TakeLine(change));
        }
        else if (_lines < LinesMax)
        {
            _lines++;
            log.Info("group {0} rebalances: {1}", ClientText.Clean(groupId), TakeLine(change));
        }
        else _skipped++;
    }

    private string TakeLine(RebalanceEvent change)
    {
        string member = change.MemberId.Length == 0 ? "" : $", member {change.MemberId}, client {change.ClientId} at {change.Host}";
        string reason = change.Reason is null ? "" : $", reason \"{change.Reason}\"";
        string skipped = _skipped == 0 ? "" : $" ({_skipped} earlier rebalances of this coordinator's groups are not logged)";
        _skipped = 0;
        return $"{change.Cause}{member}{reason}{skipped}";
    }
}
