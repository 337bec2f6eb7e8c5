using System.Text;
using Chronik.Cli;

namespace Chronik.Server.Tests;

/// <summary>Runs a command of <c>chronik</c> in this process: <c>cluster</c>, unless another is named.</summary>
internal static class ClusterShell
{
    public static Task<(int Code, string Output, string Errors)> RunAsync(string[] args, CancellationToken stop = default) =>
        RunAsync("cluster", args, stop);

    public static async Task<(int Code, string Output, string Errors)> RunAsync(string command, string[] args, CancellationToken stop)
    {
        MemoryStream output = new();
        StringWriter errors = new() { NewLine = "\n" };
        int code;
        using (Terminal terminal = new(Stream.Null, output, errors))
            code = await CommandTree.RunAsync([command, .. args], terminal, stop);
        return (code, Encoding.UTF8.GetString(output.ToArray()), errors.ToString());
    }
}
