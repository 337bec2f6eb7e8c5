namespace Chronik.Benchmarks;

/// <summary>Measures the journal, reads by key or Chronik.Hosting, against a broker in its own process.</summary>
internal static class ClientRun
{
    public static async Task<int> RunAsync(string[] args)
    {
        const string Alone = "--only-chronik";
        IEnumerable<string> numbers = args.Skip(2).Where(word => word != Alone);
        int[] sizes = [.. numbers.Select(word => int.TryParse(word, out int size) ? size : 0).Distinct().Order()];
        if (args is not (["journal", ..] or ["keys" or "hosting", _, _]) || sizes is not [>= 10_000 and var count, ..])
        {
            Console.Error.WriteLine($"Arguments: `journal CHRONIK EVENTS... [{Alone}]`, `keys CHRONIK KEYS` or `hosting CHRONIK RECORDS`.");
            Console.Error.WriteLine("CHRONIK is the path of the program chronik. Each number is at least 10000.");
            return 2;
        }

        try
        {
            using ChronikProcess chronik = new(args[1]);
            await chronik.StartAsync(untilServes: "/health/ready");
            await (args[0] switch
            {
                "keys" => KeyRounds.RunAsync(chronik, count),
                "hosting" => HostingRounds.RunAsync(chronik.Servers, count),
                _ => JournalRounds.RunAsync(chronik, sizes, args.Contains(Alone)),
            });
            return 0;
        }
        catch (Exception e) // An unhandled exception might leave the servers running.
        {
            Console.Error.WriteLine(e.Message);
            return 1;
        }
    }
}
