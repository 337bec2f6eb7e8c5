namespace Chronik.Schemas;

/// <summary>Gives each part a partner of its own: a bipartite matching, by augmenting paths and without recursion.</summary>
/// <remarks>
/// Parts and partners are indexes into the subschemas of two combinators, such as the oneOf of a reader and of a writer. A partner's owner
/// is the part that it is matched with at present.
/// </remarks>
internal sealed class JsonSchemaMatching(int partners, Func<int, int, bool> fits, JsonSchemaBudget budget)
{
    private readonly int?[] _owners = new int?[partners];

    // Most changes keep the order of the parts. A search that starts behind the last partner then takes one step.
    private int _start;

    public IEnumerable<int> UnmatchedPartners() => Candidates().Where(partner => _owners[partner] is null);

    /// <summary>Finds a partner for a part, breadth first. A part that would lose its partner looks for another one.</summary>
    public bool TryAdd(int part)
    {
        HashSet<int> reached = [];
        Queue<(int Part, Pairing? Cause)> seekers = new([(part, null)]);
        while (seekers.TryDequeue(out (int Part, Pairing? Cause) seeker))
        {
            foreach (int partner in Candidates())
            {
                budget.Spend(1);
                if (reached.Contains(partner) || !fits(seeker.Part, partner)) continue;
                reached.Add(partner);
                Pairing pairing = new(seeker.Part, partner, seeker.Cause);
                if (_owners[partner] is { } owner)
                {
                    seekers.Enqueue((owner, pairing));
                    continue;
                }

                // This partner is free, so each part on the path moves to its new partner.
                for (Pairing? next = pairing; next is not null; next = next.Cause) _owners[next.Partner] = next.Part;
                _start = partner + 1;
                return true;
            }
        }

        return false;
    }

    private IEnumerable<int> Candidates() => Enumerable.Range(_start, _owners.Length).Select(index => index % _owners.Length);

    /// <summary>One edge of an augmenting path.</summary>
    /// <param name="Cause">The pairing that takes this part's present partner.</param>
    private sealed record Pairing(int Part, int Partner, Pairing? Cause);
}
