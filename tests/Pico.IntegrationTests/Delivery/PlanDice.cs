namespace Pico.IntegrationTests.Delivery;

/// <summary>Makes the random parts of a <see cref="DeliveryPlan"/>. A choice that stands twice in a list is twice as likely.</summary>
internal sealed class PlanDice(int seed)
{
    private const int BurstSize = 16;

    private static readonly string[] Methods = ["GET", "GET", "GET", "HEAD", "OPTIONS", "TRACE", "PUT", "PUT", "DELETE", "POST", "POST", "PATCH", "PURGE"];
    private static readonly Reaction[] Reactions = Enum.GetValues<Reaction>();

    private readonly Random _random = new(seed);
    private int _lastNumber;

    /// <summary>A replica with one of these sets of servers.</summary>
    public ReplicaPlan CreateReplica(params int[][] servers) => new(Pick(servers), IsFar: OneIn(4));

    /// <summary>About 25 requests a second, of every kind.</summary>
    public List<PlannedRequest> CreateTraffic(TimeSpan length)
    {
        List<PlannedRequest> requests = [];
        for (var planned = TimeSpan.Zero; planned < length; planned += requests[^1].Gap)
        {
            var request = CreateRequest(Pick(Methods), Pick(Endpoint.All)) with { Gap = Seconds(0, 0.08) };
            requests.Add(OneIn(6) ? MakeImpatient(request) : request);
        }

        return requests;
    }

    /// <summary>Faults of these kinds, one after the other, which end within <paramref name="length"/>.</summary>
    public List<Fault> CreateFaults(TimeSpan length, params FaultKind[] kinds)
    {
        List<Fault> faults = [];
        while (true)
        {
            var kind = Pick(kinds);
            var fault = CreateFault(kind, PickTargets(kind), Seconds(0.7, 4), PickLength(kind));
            length -= fault.Gap + fault.Length;
            if (length < TimeSpan.Zero)
                return faults;
            faults.Add(fault);
        }
    }

    /// <summary>A fault with its burst.</summary>
    public Fault CreateFault(FaultKind kind, int[] targets, TimeSpan gap, TimeSpan length) =>
        new(kind, targets, gap, length, [.. Enumerable.Range(0, BurstSize).Select(_ => CreateEndangered(kind) with { Gap = Seconds(0, 0.02) })]);

    private int[] PickTargets(FaultKind kind) =>
        kind is FaultKind.PauseServer or FaultKind.CrashServer ? [Pick(0, 0, 1, 1, DeliveryPlan.RelayingServer)] : Pick<int[]>([0], [0], [1], [0, 1]);

    // The long ones outlast a timer of Pico's: a second open begins after 3.3 s, and a peer link is given up after 4.6 s. A restart is awaited for 5 s.
    private TimeSpan PickLength(FaultKind kind) => kind switch
    {
        FaultKind.CutLines => TimeSpan.Zero,
        _ when OneIn(4) => Seconds(0.2, 1.5),
        FaultKind.PauseServer => Seconds(5.5, 7.5),
        FaultKind.CrashServer => Seconds(1, 3),
        _ => Seconds(3.6, 4.5),
    };

    private PlannedRequest CreateEndangered(FaultKind kind)
    {
        var ofHttp1Service = Pick([.. Endpoint.All.Where(endpoint => !endpoint.IsHttp2)]);
        return kind switch
        {
            FaultKind.StallLines or FaultKind.CutLines => CreateRequest(Pick("GET", "GET", "HEAD", "OPTIONS"), ofHttp1Service) with { HasQuery = false },
            FaultKind.PauseServer or FaultKind.CrashServer =>
                CreateRequest(Pick("PUT", "PUT", "DELETE", "POST"), ofHttp1Service) with { Server = DeliveryPlan.RelayingServer },
            _ => MakeImpatient(CreateRequest(Pick(Methods), Pick(Endpoint.All))),
        };
    }

    private PlannedRequest CreateRequest(string method, Endpoint endpoint)
    {
        var isHttp2 = OneIn(3);
        var reaction = OneIn(2) ? Reaction.Answer : Pick(Reactions);
        var hasBody = method switch
        {
            "HEAD" or "TRACE" => false,
            "GET" or "OPTIONS" or "DELETE" => OneIn(8),
            _ => !OneIn(8),
        };
        var body = hasBody ? CreateBody() : null;
        return new(++_lastNumber, method, _random.Next(DeliveryPlan.Servers), endpoint)
        {
            IsHttp2 = isHttp2,
            HasNewConnection = OneIn(3),
            HasQuery = OneIn(4),
            Body = body,
            Departure = isHttp2 ? Departure.Cancel : Pick(Departure.Reset, Departure.Reset, Departure.Fin, Departure.Fin, Departure.HalfClose),
            Reaction = body is { HasExpect: true } && OneIn(3) ? Reaction.Refuse : reaction,
            ServiceDelay = reaction == Reaction.CloseWhenIdle ? Seconds(0, 0.1) : Seconds(0.05, 1.2),
        };
    }

    private PlannedBody CreateBody()
    {
        var timing = Pick(BodyTiming.WithHead, BodyTiming.WithHead, BodyTiming.AfterHead, BodyTiming.AfterHead, BodyTiming.AfterContinue);
        var hasExpect = timing == BodyTiming.AfterContinue || OneIn(3);
        return new(Pick(20, 20, 1_500, 1_500, 20_000, 100_000), timing, IsChunked: OneIn(3), hasExpect, LooksLikeRequest: OneIn(2));
    }

    // The body must fit into the server's socket. Otherwise the FIN would wait behind it, and no server could know that the client has left.
    private PlannedRequest MakeImpatient(PlannedRequest request) => request with
    {
        Patience = OneIn(3) ? Seconds(0.01, 0.4) : Seconds(1.5, 1.9),
        Departure = request.IsHttp2 ? Pick(Departure.Cancel, Departure.Reset) : Pick(Departure.Fin, Departure.Fin, Departure.Reset),
        Body = request.Body is { Size: > 20_000 } body ? body with { Size = 20_000 } : request.Body,
    };

    private bool OneIn(int count) => _random.Next(count) == 0;

    private T Pick<T>(params IReadOnlyList<T> choices) => choices[_random.Next(choices.Count)];

    private TimeSpan Seconds(double least, double most) => TimeSpan.FromMilliseconds(_random.Next((int)(least * 1000), (int)(most * 1000)));
}
