using Chronik.Model;

namespace Chronik.Simulation.Checks;

/// <summary>The leaders and votes in each term of a group, as far as they became visible.</summary>
internal sealed class ElectionChecker(string name)
{
    private readonly Dictionary<long, int> _leaders = []; // By term.
    private readonly Dictionary<long, int> _before = []; // Of the history before a standby took over.
    private readonly Dictionary<(int Node, long Term), int> _votes = [];

    public int Won => _leaders.Count;

    /// <summary>The highest term with a candidate or leader.</summary>
    public long HighestTerm { get; private set; }

    /// <summary>The leader in a term; null when none became visible.</summary>
    public int? LeaderOf(long term) => _leaders.TryGetValue(term, out int node) || _before.TryGetValue(term, out node) ? node : null;

    /// <summary>Records the leader of a term. False when it was known.</summary>
    public bool Leads(int node, Term term)
    {
        if (_leaders.TryGetValue(term.Value, out int other))
            return other == node ? false : throw Violation($"nodes {other} and {node} both lead in term {term}");
        _leaders.Add(term.Value, node);
        HighestTerm = Math.Max(HighestTerm, term.Value);
        return true;
    }

    /// <summary>Records a vote that other nodes have heard of. False when it was known.</summary>
    public bool Votes(int node, Term term, int candidate)
    {
        HighestTerm = Math.Max(HighestTerm, term.Value);
        if (_votes.TryAdd((node, term.Value), candidate)) return true;
        int earlier = _votes[(node, term.Value)];
        return earlier == candidate ? false : throw Violation($"node {node} votes for {earlier} and for {candidate} in term {term}");
    }

    /// <summary>Checks that a node which starts still knows the vote that it has given to another one in its term.</summary>
    public void Remembers(int node, HardState state)
    {
        if (_votes.TryGetValue((node, state.Term.Value), out int candidate) && candidate != node && !state.Vote.IsSome)
            throw Violation($"node {node} has forgotten its vote for {candidate} in term {state.Term}");
    }

    /// <summary>Ends a candidacy when the candidate restarts: its vote for itself is void, unless it had already won.</summary>
    public void Forgets(int node)
    {
        foreach (((int Node, long Term) vote, int candidate) in _votes.ToArray())
        {
            bool hasWon = _leaders.TryGetValue(vote.Term, out int won) && won == node;
            if (vote.Node == node && candidate == node && !hasWon) _votes.Remove(vote);
        }
    }

    /// <summary>All nodes but one are lost, and that one starts a new history.</summary>
    public void Clear()
    {
        foreach ((long term, int node) in _leaders) _before[term] = node;
        _leaders.Clear();
        _votes.Clear();
    }

    private SimulationFailure Violation(string what) => new($"group {name}: {what}");
}
