namespace Chronik.Cli;

/// <summary>Starts nodes of a local cluster. A start that fails leaves nothing behind that spoils the next one.</summary>
/// <param name="output">Gets the lines that scripts read.</param>
/// <param name="notes">Gets what only people need.</param>
internal sealed class LocalStart(LocalCluster cluster, TextWriter output, TextWriter notes)
{
    /// <summary>Starts those of the nodes that do not run.</summary>
    /// <param name="options">Options for all nodes; none keeps the saved ones.</param>
    public async Task UpAsync(LocalNode[] nodes, string[] options, Func<string[], bool> needsSecret)
    {
        bool isNew = !cluster.Exists;
        cluster.SaveSettings(nodes.Length, options);
        LocalNode[] stopped = [.. nodes.Where(node => node.Process is null)];
        try
        {
            // A node that runs without the secret could not talk to one that has it.
            bool mayChange = options.Length > 0 && cluster.Nodes.All(node => node.Process is null);
            if (mayChange && needsSecret(cluster.ArgumentsOf(nodes[0]))) cluster.CreateSecret();
            if (stopped.Length > 0) await StartAsync(stopped);
            else if (options.Length > 0) await notes.WriteLineAsync("All nodes run. `chronik local restart N` gives a node the options.");
        }
        catch (CommandException) when (isNew || options.Length > 0)
        {
            foreach (LocalNode node in stopped) await node.StopAsync();
            if (isNew) cluster.ForgetSizeIfEmpty();
            throw;
        }
    }

    public async Task StartAsync(params LocalNode[] nodes)
    {
        // Names only the file, because a value may be a secret.
        if (cluster.UsesSavedOptions) await notes.WriteLineAsync($"Using the options in {cluster.OptionsFile}. Delete it for none.");
        try
        {
            foreach (LocalNode node in nodes) node.Start();
            foreach (LocalNode node in nodes)
            {
                await node.WaitUntilReadyAsync();
                await output.WriteLineAsync($"node {node.Id} serves: {node.Addresses}");
            }
        }
        catch (CommandException)
        {
            cluster.DropNewOptions();
            throw;
        }

        if (cluster.SaveNewOptions()) await notes.WriteLineAsync($"The options are saved in {cluster.OptionsFile}, for later starts.");
    }
}
