podLabels: {team: t2}
