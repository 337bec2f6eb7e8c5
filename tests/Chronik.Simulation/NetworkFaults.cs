using Chronik.Model;

namespace Chronik.Simulation;

/// <summary>Breaks connections and cuts links between nodes.</summary>
internal sealed class NetworkFaults(Simulation sim, SimRandom random)
{
    public void Disconnect() => OnAnyPair((node, peer) => node.Contacts.Disconnect(peer));

    public void BreakContact() => OnAnyPair((node, peer) => node.Contacts.BreakContact(new NodeId(peer)));

    /// <summary>One end notices at once, because a write fails. The other one waits for the silence.</summary>
    public void BreakLink() => OnAnyPair((node, peer) =>
    {
        Cut([(node.Id, peer), (peer, node.Id)]);
        node.Contacts.Disconnect(peer);
    });

    public void Cut()
    {
        List<(int From, int To)> cuts = [];
        int count = sim.Nodes.Count;
        int victim = random.Next(count);
        switch (random.Next(6))
        {
            case 0: // One node cannot receive, cannot send, or both.
                bool hears = random.Chance(0.33);
                bool speaks = !hears && random.Chance(0.5);
                for (int other = 0; other < count; other++)
                {
                    if (other == victim) continue;
                    if (!hears) cuts.Add((other, victim));
                    if (!speaks) cuts.Add((victim, other));
                }

                break;
            case 1: // Two halves.
                int[] order = random.Shuffled(count);
                int half = 1 + random.Next(count - 1);
                for (int a = 0; a < half; a++)
                    for (int b = half; b < count; b++) cuts.AddRange([(order[a], order[b]), (order[b], order[a])]);
                break;
            case 2: // A ring: each node reaches only its neighbours.
                for (int a = 0; a < count; a++)
                    for (int b = 0; b < count; b++)
                        if (a != b && (a + 1) % count != b && (b + 1) % count != a) cuts.Add((a, b));
                if (count == 3) cuts.AddRange([(0, 1), (1, 2), (2, 0)]);
                break;
            case 3: // A single pair, or one direction of it.
            case 4:
                if (count == 1) return;
                int peer = (victim + 1 + random.Next(count - 1)) % count;
                cuts.Add((victim, peer));
                if (random.Chance(0.3)) cuts.Add((peer, victim));
                break;
            default: // Random directions.
                for (int a = 0; a < count; a++)
                    for (int b = 0; b < count; b++)
                        if (a != b && random.Chance(0.3)) cuts.Add((a, b));
                break;
        }

        Cut(cuts);
    }

    /// <summary>A proxy in front of a node ends. To the nodes that used it, the node's process seems to have ended.</summary>
    public void EndProxy()
    {
        int victim = random.Next(sim.Nodes.Count);
        Node[] others = [.. sim.Nodes.Where(node => node.Id != victim && random.Chance(0.8))];
        Cut([.. others.SelectMany(node => new[] { (node.Id, victim), (victim, node.Id) })]);
        foreach (Node node in others) node.Do(() => node.Contacts.SeeEnd(victim));
    }

    private void OnAnyPair(Action<Node, int> fault)
    {
        if (random.Pick(sim.Nodes) is not { IsUp: true, IsPaused: false } node || sim.Nodes.Count == 1) return;
        int peer = (node.Id + 1 + random.Next(sim.Nodes.Count - 1)) % sim.Nodes.Count;
        node.Do(() => fault(node, peer));
    }

    private void Cut(List<(int From, int To)> cuts)
    {
        foreach ((int from, int to) in cuts) sim.Network.Cut(from, to);
        if (sim.Trace.IsOn) sim.Trace.Line(sim.Now, $"cut: {string.Join(' ', cuts.Select(c => $"{c.From}>{c.To}"))}");
        sim.After(random.Between(100_000, sim.Parameters.PartitionMax), () =>
        {
            foreach ((int from, int to) in cuts) sim.Network.Restore(from, to);
            if (sim.Trace.IsOn) sim.Trace.Line(sim.Now, "cut undone");
        });
    }
}
